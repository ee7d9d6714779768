export function addCondaProgramsToPath(): void;
export function findOldKubernetes(): string | null;
export function findOldEtcd(): string | null;
