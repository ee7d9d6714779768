import { fileURLToPath } from 'node:url';

/** The repository root. `fileURLToPath` decodes characters that a URL escapes, such as spaces. */
export const root = fileURLToPath(new URL('../..', import.meta.url));
