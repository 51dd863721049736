import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';

// Injects bugs and delays into the product by editing its sources as they are loaded, so the
// product needs no test hooks.

/**
 * A change of a source text. `find` must occur in it exactly once; line breaks, indentation,
 * comments and trailing commas may differ.
 */
export interface TextEdit {
  readonly find: string;
  readonly replace: string;
}

/** The path is relative to the repository. */
export interface SourceEdit extends TextEdit {
  readonly file: string;
}

const root = fileURLToPath(new URL('../../', import.meta.url));

/**
 * Throws if a text is missing or not unique. Otherwise a bug that was never injected would look
 * harmless.
 */
export function withEdits(source: string, edits: readonly TextEdit[], file: string): string {
  return edits.reduce((text, { find, replace }) => {
    const parts = text.split(inAnyLayout(find));
    if (parts.length !== 2) {
      throw new Error(`${file} has ${parts.length - 1} places that read ${JSON.stringify(find)}`);
    }
    return parts.join(replace);
  }, source);
}

const comment = String.raw`//[^\n]*(?:\n|$)|/\*(?:[^*]|\*(?!/))*\*/`;
const gap = String.raw`(?:\s|${comment})*`;
const commentOrToken = new RegExp(String.raw`${comment}|(\w+|\S)`, 'g');

/** Matches the tokens of `code`, however a formatter has laid them out. */
function inAnyLayout(code: string): RegExp {
  const tokens = [...code.matchAll(commentOrToken)].flatMap(([, token]) => token ?? []);
  const isCloser = (token = ''): boolean => /^[)\]}]$/.test(token);
  const patterns = tokens
    .filter((token, at) => token !== ',' || !isCloser(tokens[at + 1]))
    .map((token, at) => {
      if (/^\w/.test(token)) return String.raw`\b${token}\b`;
      return at > 0 && isCloser(token) ? `(?:,${gap})?\\${token}` : `\\${token}`;
    });
  // An indented `#count = 0` does not mean the end of `this.#count = 0`.
  const start = /^\s/.test(code) ? String.raw`(?<!\.)` : '';
  return new RegExp(start + patterns.join(gap));
}

/**
 * Call this from a module that is preloaded with `--import`. The returned set lists the files that
 * have been loaded and edited.
 */
export function plantOnLoad(edits: readonly SourceEdit[]): ReadonlySet<string> {
  const planted = new Set<string>();
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const { source } = loaded;
      if (!url.startsWith('file:') || source === undefined || source === null) return loaded;
      const path = fileURLToPath(url);
      const own = edits.filter(({ file }) => path === root + file);
      const [first] = own;
      if (first === undefined) return loaded;
      planted.add(first.file);
      const text = typeof source === 'string' ? source : new TextDecoder().decode(source);
      return { ...loaded, source: withEdits(text, own, first.file) };
    },
  });
  return planted;
}
