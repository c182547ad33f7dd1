import { wirePairs } from "../wire/wire-cluster";
import { everySuite } from "./every-suite";

everySuite(wirePairs["1.9"], "1.9.6");
