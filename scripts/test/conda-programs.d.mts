export function addCondaProgramsToPath(): void;
export function findOldKubernetes(): string | null;
