import { adaptersSuite } from "./suites/adapters";
import { wirePairs } from "./wire-cluster";

adaptersSuite(wirePairs["1.12"]);
