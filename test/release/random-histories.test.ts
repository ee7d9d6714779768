import { importSimulation } from '../../scripts/test/import-simulation.mjs';
import {
  ALL_SEEDS,
  REGULAR_SEEDS,
  testInvariants,
  testRepeatability,
} from '../simulation/random-histories.ts';

const simulation = await importSimulation();

testInvariants(simulation, {
  firstSeed: REGULAR_SEEDS.invariants + 1,
  lastSeed: ALL_SEEDS.invariants,
});
testRepeatability(simulation, {
  firstSeed: REGULAR_SEEDS.repeatability + 1,
  lastSeed: ALL_SEEDS.repeatability,
});
