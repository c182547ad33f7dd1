import { realDataSuite } from "./suites/real-data";
import { wirePairs } from "./wire-cluster";

realDataSuite([wirePairs["1.12"], wirePairs["1.13"]]);
