/** The name that `add` gives a BIG-IP without `--bigip-name`. JSON output contains it, so it must not change. */
export const PLACEHOLDER_BIGIP_NAME = 'BIG-IP';

/** Formats a BIG-IP's name for a sentence. Only the placeholder name gets the article. */
export function formatBigipName(name: string, article: 'the' | 'The' = 'the'): string {
  return name === PLACEHOLDER_BIGIP_NAME ? `${article} ${name}` : name;
}
