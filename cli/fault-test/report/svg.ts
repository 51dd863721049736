/** A fragment of SVG markup. Only this file creates one, so all text in it is escaped. */
export interface SvgNode {
  readonly markup: string;
}

export type SvgAttributes = Readonly<Record<string, string | number>>;

/** Creates an element with child elements or text. */
export function svg(
  name: string,
  attributes: SvgAttributes,
  content: readonly SvgNode[] | string = [],
): SvgNode {
  const written = Object.entries(attributes).map(
    ([key, value]) => ` ${key}="${escapeXml(typeof value === 'number' ? short(value) : value)}"`,
  );
  const inner =
    typeof content === 'string'
      ? escapeXml(content)
      : content.map(({ markup }) => markup).join('\n');
  const isBlock = typeof content !== 'string' && content.length > 0;
  const body = isBlock ? `\n${inner}\n` : inner;
  const open = `<${name}${written.join('')}`;
  return { markup: body === '' ? `${open}/>` : `${open}>${body}</${name}>` };
}

/** `M x y L x y …` through points; empty for none. */
export function pathThrough(points: readonly (readonly [x: number, y: number])[]): string {
  return points
    .map(([x, y], index) => `${index === 0 ? 'M' : 'L'}${short(x)} ${short(y)}`)
    .join('');
}

/** Rounds to a tenth of a pixel. */
function short(value: number): string {
  return String(Math.round(value * 10) / 10);
}

function escapeXml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
