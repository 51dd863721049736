import { readFileSync } from 'node:fs';
import { replaceFileSync } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { PlainLinkPolicy, PlainLinkRule } from '../../raft/tcp/link-security.ts';
import { dataPath } from '../directory/layout.ts';

/**
 * Whether this node accepts and opens links without TLS, as stored in its data directory. `refused`
 * is permanent. `binraft require-tls` sets it, and nodes tell each other, so that a node restored
 * from an old copy learns it too.
 */
export class PlainLinks implements PlainLinkPolicy {
  readonly #path: string;
  readonly #logger: Logger;
  #rule: PlainLinkRule;
  #isStored: boolean;

  /** `isOld`: version 0.1.0a wrote the directory. A stored rule takes precedence. */
  constructor(options: {
    readonly directory: string;
    readonly isOld: boolean;
    readonly logger: Logger;
  }) {
    const stored = readRule(options.directory);
    this.#path = dataPath(options.directory, 'plainLinks');
    this.#logger = options.logger;
    this.#rule = stored ?? (options.isOld ? 'allowed' : 'unknown');
    this.#isStored = stored !== null || options.isOld;
    if (!this.#isStored) this.#tryToStore(this.#rule);
  }

  get rule(): PlainLinkRule {
    return this.#rule;
  }

  receive(other: PlainLinkRule): void {
    const rule = ruleAfter(this.#rule, other);
    if (rule !== this.#rule || !this.#isStored) this.#tryToStore(rule);
  }

  refuse(): void {
    if (this.#rule !== 'refused' || !this.#isStored) this.#store('refused');
  }

  #tryToStore(rule: PlainLinkRule): void {
    try {
      this.#store(rule);
    } catch (thrown) {
      // The rule still applies in memory, and the next link retries the write.
      this.#logger.error('links-not-kept', { path: this.#path, reason: messageOf(thrown) });
    }
  }

  #store(rule: PlainLinkRule): void {
    this.#rule = rule;
    this.#isStored = false;
    replaceFileSync(this.#path, `${rule}\n`);
    this.#isStored = true;
    this.#logger.info('links-without-tls', { rule });
  }
}

/** The rule that a node adopts when a peer reports its own. Pure. */
export function ruleAfter(own: PlainLinkRule, other: PlainLinkRule): PlainLinkRule {
  if (own === 'refused' || other === 'refused') return 'refused';
  return own === 'unknown' ? other : own;
}

/** Reads the rule from the data directory, for rare checks and for use before the node runs. */
export function arePlainLinksAllowed(directory: string): boolean {
  return (readRule(directory) ?? 'allowed') === 'allowed';
}

/** Null if there is no file, as with version 0.1.0a. A damaged file counts as `refused`. */
function readRule(directory: string): PlainLinkRule | null {
  try {
    const text = readFileSync(dataPath(directory, 'plainLinks'), 'utf8').trim();
    return text === 'allowed' || text === 'unknown' ? text : 'refused';
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return null;
    throw thrown;
  }
}
