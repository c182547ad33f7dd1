import { wirePairs } from "../wire/wire-cluster";
import { everySuite } from "./every-suite";

everySuite(wirePairs["1.14"], "1.14.2");
