export function importSimulation<Exports = typeof import('../../test/simulation/explore.ts')>(
  simulationFolder?: string,
): Promise<Exports>;
