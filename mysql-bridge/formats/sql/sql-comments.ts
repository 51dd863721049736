import { fromLatin1 } from '../../../base/bytes.ts';
import { ByteClass } from './byte-classes.ts';

/** The state between two bytes. */
type State =
  | 'closed'
  /** After the opening of a comment, which may be a versioned one. */
  | 'opened'
  | 'version'
  | 'comment'
  | 'comment-star'
  /** In a versioned comment that the server skips. Only such a comment can contain another. */
  | 'skipped'
  | 'skipped-star'
  | 'skipped-slash';

/** A version has five digits. From MySQL 8.0.34 on, it has six if white space follows. */
const versionDigits = 5;
const sixDigitsSince = 80_034;
const hintBytesMax = 64 * 1024;
const star = 0x2a;
const slash = 0x2f;

/** The part of `SqlLexer` that reads from a slash and a star up to the next code. */
export class CommentReader {
  /** Inside a versioned comment that the server executes. */
  isInVersion = false;
  /** The digits that were read after `!`, and are code and not a version. */
  digits = '';
  readonly #onHint: ((hint: string) => void) | undefined;
  #state: State = 'closed';
  #afterComment: 'closed' | 'skipped' = 'closed';
  /** The text of the optimizer hint that is being read; null outside of one. */
  #hint: string | null = null;

  constructor(onHint?: (hint: string) => void) {
    this.#onHint = onHint;
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  get isAtVersion(): boolean {
    return this.#state === 'version';
  }

  open(): void {
    this.#state = 'opened';
    this.#afterComment = 'closed';
    this.digits = '';
  }

  /** Reads one byte or more, and returns the offset at which to continue. */
  step(bytes: Uint8Array, at: number, flags: Uint8Array, serverVersion: number): number {
    const code = bytes[at] ?? 0;
    switch (this.#state) {
      case 'opened':
        this.#state = code === 0x21 ? 'version' : 'comment';
        this.#hint = code === 0x2b ? '' : null;
        return this.#state === 'version' ? at + 1 : at;
      case 'version':
        return at + this.#version(code, flags, serverVersion);
      case 'comment':
        return this.#comment(bytes, at);
      case 'comment-star':
        if (code === slash) this.#endComment();
        else if (code !== star) this.#state = 'comment';
        return this.#state === 'comment' ? at : at + 1;
      default:
        this.#skipped(code);
        return at + 1;
    }
  }

  /** Returns how many bytes it has taken. */
  #version(code: number, flags: Uint8Array, serverVersion: number): number {
    const { digits } = this;
    if (code >= 0x30 && code <= 0x39 && digits.length <= versionDigits) {
      this.digits += String.fromCharCode(code);
      return 1;
    }
    const isLong = ((flags[code] ?? 0) & ByteClass.blank) !== 0 && serverVersion >= sixDigitsSince;
    const version =
      digits.length < versionDigits ? '' : digits.slice(0, versionDigits + Number(isLong));
    const isLater = Number(version) > serverVersion;
    this.digits = isLater ? '' : digits.slice(version.length);
    this.isInVersion ||= !isLater;
    this.#state = isLater ? 'skipped' : 'closed';
    return 0;
  }

  #comment(bytes: Uint8Array, from: number): number {
    const found = bytes.indexOf(star, from);
    const to = found === -1 ? bytes.length : found + 1;
    if (found !== -1) this.#state = 'comment-star';
    if (this.#hint !== null && this.#hint.length < hintBytesMax)
      this.#hint += fromLatin1(bytes.subarray(from, to));
    return to;
  }

  #endComment(): void {
    if (this.#hint !== null) this.#onHint?.(this.#hint);
    this.#hint = null;
    this.#state = this.#afterComment;
  }

  #skipped(code: number): void {
    const state = this.#state;
    if (code === star && state === 'skipped-slash') {
      this.#state = 'comment';
      this.#afterComment = 'skipped';
    } else if (code === star) this.#state = 'skipped-star';
    else if (code !== slash) this.#state = 'skipped';
    else this.#state = state === 'skipped-star' ? 'closed' : 'skipped-slash';
  }
}
