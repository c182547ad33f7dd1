import { wirePairs } from "../wire/wire-cluster";
import { everySuite } from "./every-suite";

everySuite(wirePairs["1.11"], "1.11.6");
