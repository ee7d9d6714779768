export function findLiteralCommands(sourceText: string): string[];
