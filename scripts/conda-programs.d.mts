export function addCondaProgramsToPath(): void;
