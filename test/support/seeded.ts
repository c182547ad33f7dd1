import fc from "fast-check";

// Mocha loads this before the spec files: properties draw the same examples on every machine and at every run.
fc.configureGlobal({ seed: 20_261 });
