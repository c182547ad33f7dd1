import { killedAtEveryStep } from "./killed-at-every-step";

killedAtEveryStep("legacy", "upgrade");
