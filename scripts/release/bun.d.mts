/** Returns the path of the Bun binary for an architecture, and downloads it if it is missing. */
export function ensureBunBinary(arch?: string): string;
