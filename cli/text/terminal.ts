import { isAscii } from 'node:buffer';
import { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { withColours } from '../../base/paint.ts';
import { visibleLine, visibleText } from '../../base/visible-text.ts';

/**
 * Where a person reads: a terminal, or a file or pipe, which gets neither colours nor redrawn
 * lines. Control characters are printed as visible escapes, so callers need not clean their text.
 */
export interface Terminal {
  readonly hasColours: boolean;
  /** Line feeds stay. `renderTable`, `wrap` and `visibleLine` keep users' text on its line. */
  line(text: string): void;
  /**
   * A line that is redrawn in place on a terminal, and printed in tenths elsewhere. `detail` may
   * change each time.
   */
  progress(label: string, share: number, detail?: string): void;
}

const barLength = 30;
const steps = 10;

export function createTerminal(
  stream: NodeJS.WriteStream,
  options: { readonly noColor: boolean },
): Terminal {
  // A write fails when the terminal was closed. That must not crash a running cluster.
  stream.on('error', () => undefined);
  let isDrawing = false;
  let lastStep = '';
  return {
    hasColours: stream.isTTY === true && !options.noColor && stream.hasColors(),
    line(text: string): void {
      if (isDrawing) stream.write('\n');
      isDrawing = false;
      stream.write(`${withColours(visibleText(text))}\n`);
    },
    progress(label: string, share: number, detail = ''): void {
      const bounded = Math.min(1, Math.max(0, share));
      const filled = Math.round(bounded * barLength);
      const bar = '█'.repeat(filled) + '░'.repeat(barLength - filled);
      const percent = `${Math.floor(bounded * 100)}%`.padStart(4);
      const text = visibleLine(`${label} ${stream.isTTY ? `${bar} ` : ''}${percent}${detail}`);
      if (stream.isTTY === true) {
        isDrawing = true;
        stream.write(`\r\u001b[2K${text}`);
        return;
      }
      const step = `${label} ${Math.floor(bounded * steps)}`;
      if (step === lastStep) return;
      lastStep = step;
      stream.write(`${text}\n`);
    },
  };
}

const deleteCharacter = 0x7f;
/** One line of JSON can be longer than the longest string. */
const sliceBytes = 1024 * 1024;

/** Escapes the control characters that JSON allows in strings, in the pieces of one stream. */
export function createJsonCleaner(): (json: Buffer) => Buffer {
  const decoder = new StringDecoder('utf8');
  return (json) => {
    if (isAscii(json) && !json.includes(deleteCharacter)) return json;
    const slices: Buffer[] = [];
    for (let at = 0; at < json.length; at += sliceBytes)
      slices.push(Buffer.from(visibleText(decoder.write(json.subarray(at, at + sliceBytes)))));
    return Buffer.concat(slices);
  };
}

/**
 * Passes cleaned JSON on to `stream`. A write completes when `stream` has completed it, and its
 * callback gets any error.
 */
export function createJsonOutput(stream: Writable): Writable {
  const visible = createJsonCleaner();
  const output = new Writable({
    write: (json, _encoding, done) => stream.write(visible(json), done),
  });
  return output.on('error', () => undefined);
}
