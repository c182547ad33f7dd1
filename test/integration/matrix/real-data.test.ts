import { realDataSuite } from "../wire/suites/real-data";
import { wirePairs } from "../wire/wire-cluster";

realDataSuite([wirePairs["1.9"], wirePairs["1.10"], wirePairs["1.11"], wirePairs["1.14"]]);
