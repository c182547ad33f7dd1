import { wirePairs } from "../wire/wire-cluster";
import { everySuite } from "./every-suite";

everySuite(wirePairs["1.10"], "1.10.9");
