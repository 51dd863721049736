import { randomUUID } from 'node:crypto';
import { styleText } from 'node:util';

export type Style = Parameters<typeof styleText>[0];
export type Paint = (style: Style, text: string) => string;

const escapeCharacter = '\u001b';

/**
 * A `Terminal` shows every escape character as text, so our own colours reach it with this mark in
 * the character's place. The mark is random and never printed, so users' text cannot contain it.
 */
const mark = randomUUID();

/** Painted text must be printed by a `Terminal` of the same process. */
export function paintOf(hasColours: boolean): Paint {
  return (style, text) => {
    if (!hasColours) return text;
    const sample = styleText(style, ' ', { validateStream: false });
    return sample.replaceAll(escapeCharacter, mark).split(' ').join(text);
  };
}

/** Turns the marks in painted text into escape sequences. */
export function withColours(painted: string): string {
  return painted.replaceAll(mark, escapeCharacter);
}
