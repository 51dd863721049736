import { paintOf, type Style } from '../../base/paint.ts';
import { visibleLine } from '../../base/visible-text.ts';

/** A cell's text and, on a terminal, its colour. */
export type Cell = string | { readonly text: string; readonly style: Style };

const gap = '  ';

/**
 * Renders aligned columns, with numbers aligned to the right. Colours are optional, so that files
 * and pipes get plain text.
 */
export function renderTable(
  headers: readonly string[],
  rows: readonly (readonly Cell[])[],
  options: { readonly colours: boolean },
): string {
  const widths = headers.map((_, column) =>
    Math.max(...[headers, ...rows].map((row) => widthOf(textOf(row[column])))),
  );
  const isNumeric = headers.map((_, column) =>
    rows.every((row) => /^(-|[\d,]+(\.\d+)?( ?m?s)?)$/.test(textOf(row[column]))),
  );
  const paint = paintOf(options.colours);
  const line = (cells: readonly Cell[]): string =>
    headers
      .map((_, column) => {
        const cell = cells[column] ?? '';
        const text = textOf(cell);
        const padding = ' '.repeat((widths[column] ?? 0) - widthOf(text));
        const painted = typeof cell === 'string' || text === '' ? text : paint(cell.style, text);
        return isNumeric[column] ? padding + painted : painted + padding;
      })
      .join(gap)
      .trimEnd();
  const heading = headers.map((text): Cell => ({ text, style: 'bold' }));
  return [heading, ...rows].map(line).join('\n');
}

function textOf(cell: Cell | undefined): string {
  if (cell === undefined) return '';
  return visibleLine(typeof cell === 'string' ? cell : cell.text);
}

const zeroWidth = /[\p{Mn}\p{Me}\p{Join_Control}]/gu;
const doubleWidth = /[\p{sc=Han}\p{Emoji_Presentation}\u3000-\u30ff\uac00-\ud7a3\uff01-\uff60]/gu;

/** The columns that `text` takes on a terminal. */
function widthOf(text: string): number {
  return [...text.replaceAll(zeroWidth, '').replaceAll(doubleWidth, '  ')].length;
}
