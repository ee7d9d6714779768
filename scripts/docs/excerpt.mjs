// Selects the lines of an output that an example in the manual shows.

export const VERDICT = /^Traffic is .*/m;
export const matchCheckLine = (id) => new RegExp(`^  . ${id} .*`, 'm');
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
