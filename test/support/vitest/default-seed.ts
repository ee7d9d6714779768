// Gives each property test without its own seed the same cases in every run, so that a failure can be repeated.
import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['FUZZ_SEED'] || 1) });
