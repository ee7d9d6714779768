import { escapeUnprintable } from '../terminal/style.ts';

/** Formats attributes as `name="value"` pairs, with the values escaped. */
export function formatXmlAttributes(attributes: Readonly<Record<string, string | number>>): string {
  return Object.entries(attributes)
    .map(([name, value]) => `${name}="${escapeXml(escapeUnprintable(String(value)))}"`)
    .join(' ');
}

/** Escapes text for use in an XML element or attribute. Characters that XML 1.0 forbids become U+FFFD. */
export function escapeXml(text: string): string {
  return text
    .replace(/\p{Surrogate}|[\ufffe\uffff]/gu, '\ufffd')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
