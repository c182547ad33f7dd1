import { killedAtEveryStep } from "./killed-at-every-step";

killedAtEveryStep("lifecycle", "lifecycle-upgrade");
