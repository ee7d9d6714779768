export const unwrap = (text: string) => text.replace(/\s+/g, ' ');

/** Lists the texts of the numbered steps that end a run, each on one line. */
export function listSteps(output: string): string[] {
  const [, list = ''] = /Remaining steps:(.*)To roll back/s.exec(output) ?? [];
  return list
    .split(/^\d+\. /m)
    .slice(1)
    .map((step) => unwrap(step).trim());
}
