import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { PlainLinkPolicy, PlainLinkRule } from '../../raft/tcp/link-security.ts';

const fileName = 'links-without-tls';

/**
 * Whether this node takes and makes links without TLS, kept in its folder. `refused` is for ever:
 * the command `binraft require-tls` brings it, and each node tells it to each other one, so that an
 * old copy of a folder learns it as well.
 */
export class PlainLinks implements PlainLinkPolicy {
  readonly #path: string;
  readonly #logger: Logger;
  #rule: PlainLinkRule;
  #isKept: boolean;

  /** `isOld`: the folder was written by version 0.1.0a, unless it says more. */
  constructor(options: {
    readonly directory: string;
    readonly isOld: boolean;
    readonly logger: Logger;
  }) {
    const kept = readRule(options.directory);
    this.#path = join(options.directory, fileName);
    this.#logger = options.logger;
    this.#rule = kept ?? (options.isOld ? 'allowed' : 'unknown');
    this.#isKept = kept !== null || options.isOld;
    if (!this.#isKept) this.#tryToKeep(this.#rule);
  }

  get rule(): PlainLinkRule {
    return this.#rule;
  }

  hear(other: PlainLinkRule): void {
    const rule = ruleAfter(this.#rule, other);
    if (rule !== this.#rule || !this.#isKept) this.#tryToKeep(rule);
  }

  refuse(): void {
    if (this.#rule !== 'refused' || !this.#isKept) this.#keep('refused');
  }

  #tryToKeep(rule: PlainLinkRule): void {
    try {
      this.#keep(rule);
    } catch (thrown) {
      // It holds all the same, and the next link brings it again.
      this.#logger.error('links-not-kept', { path: this.#path, reason: messageOf(thrown) });
    }
  }

  #keep(rule: PlainLinkRule): void {
    this.#rule = rule;
    this.#isKept = false;
    replaceDurably(this.#path, `${rule}\n`);
    this.#isKept = true;
    this.#logger.info('links-without-tls', { rule });
  }
}

/** What a node holds to when another one of its cluster says what it holds to. Pure. */
export function ruleAfter(own: PlainLinkRule, other: PlainLinkRule): PlainLinkRule {
  if (own === 'refused' || other === 'refused') return 'refused';
  return own === 'unknown' ? other : own;
}

/** As the folder of a node says; for whoever asks seldom, or before the node runs. */
export function arePlainLinksAllowed(directory: string): boolean {
  return (readRule(directory) ?? 'allowed') === 'allowed';
}

/** Null: there is no file, as in directories of version 0.1.0a. A damaged one opens no door. */
function readRule(directory: string): PlainLinkRule | null {
  try {
    const text = readFileSync(join(directory, fileName), 'utf8').trim();
    return text === 'allowed' || text === 'unknown' ? text : 'refused';
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}

/** Once or twice in the life of a node: nothing else waits for long. */
function replaceDurably(path: string, text: string): void {
  const unfinished = `${path}.new`;
  writeFileSync(unfinished, text, { flush: true });
  renameSync(unfinished, path);
  const folder = openSync(dirname(path), 'r');
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}
