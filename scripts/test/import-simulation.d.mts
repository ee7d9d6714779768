export function importSimulation(): Promise<typeof import('../../test/simulation/explore.ts')>;
