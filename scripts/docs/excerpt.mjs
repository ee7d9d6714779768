// Selects the lines of an output that an example in the manual shows.

/** The verdict is the last paragraph. */
export const VERDICT = /^\S.*(\n {2}.*)*(?![\s\S])/m;

/** The verdict of `doctor`, alone and with the cause that follows it. */
export const STATEMENT = /^Traffic .*(\n {2}.*)*/m;
export const ENDING = /^(Traffic|\d+ of \d+ resource)[\s\S]*/m;

/** Matches the first result of a check that has this marker, with its fix. */
export const matchCheck = (marker, id) => new RegExp(`^${marker} ${id}: .*(\\n {2}.*)*`, 'm');
export const matchParagraph = (start) => new RegExp(`^${start}(\\n?.)*`, 'm');

/** Returns the parts of the output that the patterns match, with `...` between them. */
export function excerpt(output, ...patterns) {
  const parts = patterns.map((pattern) => {
    const match = pattern.exec(output);
    if (match === null) throw new Error(`${pattern} does not match this output:\n${output}`);
    return match[0];
  });
  return parts.join('\n...\n');
}
