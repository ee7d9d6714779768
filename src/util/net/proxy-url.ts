export const PROXY_URL_FIX =
  'Use a URL such as http://proxy.example.com:3128, and percent-encode any special characters in its password.';

/** Parses a proxy's URL. Returns null if it is invalid, so that the result's host is never a part of the password. */
export function parseProxyUrl(text: string): URL | null {
  const url = URL.parse(text);
  if (!url?.host) return null;

  // A `/`, `?` or `#` in the password ends the host early, as in `http://me:2024#secret@proxy`.
  if (`${url.pathname}${url.search}${url.hash}`.includes('@')) return null;
  return canPercentDecode(url.username) && canPercentDecode(url.password) ? url : null;
}

function canPercentDecode(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
