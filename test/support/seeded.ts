import fc from "fast-check";

// Mocha loads this before the specs, so that property tests generate the same examples on every run.
fc.configureGlobal({ seed: 20_261 });
