import { escapeXml, formatXmlAttributes } from '../../../../io/output/formats/xml.ts';
import { escapeUnprintable } from '../../../../io/output/terminal/style.ts';

/** HTML that is already escaped, and is inserted into other elements unchanged. */
export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Child = Markup | string | number | null;
type Children = readonly (Child | readonly Child[])[];

const SELF_CLOSING_TAGS = new Set(['meta', 'line']);

/** Builds an element that is well-formed both as HTML and as XML. Strings are escaped, and null children are omitted. */
export function htmlElement(
  tag: string,
  attributes: Readonly<Record<string, string | number>>,
  ...children: Children
): Markup {
  const startTag = [tag, formatXmlAttributes(attributes)].filter(Boolean).join(' ');
  const content = children.flat().map(renderChild).join('');
  const isSelfClosing = content === '' && SELF_CLOSING_TAGS.has(tag);
  return new Markup(isSelfClosing ? `<${startTag}/>` : `<${startTag}>${content}</${tag}>`);
}

/** Builds an HTML element without attributes. */
export function plainElement(tag: string, ...children: Children): Markup {
  return htmlElement(tag, {}, ...children);
}

function renderChild(child: Child): string {
  if (child === null) return '';
  if (child instanceof Markup) return child.text;
  return escapeXml(escapeUnprintable(String(child)));
}
