import { readingSuite } from "./suites/reading";
import { wirePairs } from "./wire-cluster";

readingSuite(wirePairs["1.12"]);
readingSuite(wirePairs["1.13"]);
