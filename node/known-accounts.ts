import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { utf8 } from '../base/bytes.ts';
import type { Logger } from '../base/logger.ts';
import type { StateFile } from '../base/state-file.ts';
import type { AdministratorFacts } from '../mysql-bridge/consumers/file-accounts.ts';
import { findMark, type KnownMarks } from '../mysql-bridge/server/accounts/password-record.ts';
import { isHashOf } from '../mysql-bridge/server/accounts/stored-password.ts';
import type { AccessReport } from './admin/consumer-routes.ts';
import type { AccountFiles, NamedAccounts } from './config/account-files.ts';
import type { FlagFile } from './directory/flag-file.ts';

export interface KnownAccountsOptions {
  readonly files: Pick<AccountFiles, 'current'>;
  /** Remembers a locked administrator over a restart. Without it, the files alone decide. */
  readonly mark: FlagFile | undefined;
  /** Remembers which passwords are valid over a restart. */
  readonly passwordsFile: StateFile | undefined;
  readonly logger: Logger;
}

export type PortAccounts = Pick<NamedAccounts, 'administrator' | 'binlog'>;

const storedSchema = z.object({
  hashes: z.array(z.string()).readonly().optional(),
  replacedBinlog: z.array(z.string()).readonly(),
});
type StoredPasswords = z.output<typeof storedSchema>;

/** MySQL accepts no longer password, and the time of a check grows with the square. */
const passwordBytesMax = 256;

/**
 * What the primary has last said about the administrator and the account `binlog`. With it, a node
 * checks their passwords while no MySQL runs.
 */
export class KnownAccounts {
  readonly #options: KnownAccountsOptions;
  readonly #marks: KnownMarks = new Map();
  #passwords: StoredPasswords = { replacedBinlog: [] };
  #storedPasswords = this.#passwords;
  /** The digests of the passwords that have matched `#passwords`. A check is slow on purpose. */
  #proven = new Set<string>();
  #isLocked: boolean;
  #isMarked: boolean;
  #lacks: AdministratorFacts['lacks'];
  #isConfirmed: boolean;
  #valid: PortAccounts;

  constructor(options: KnownAccountsOptions) {
    this.#options = options;
    this.#isMarked = options.mark?.wasSetAtStart ?? false;
    this.#isLocked = this.#isMarked;
    const { administrator, binlog } = options.files.current;
    this.#isConfirmed = options.mark === undefined || administrator === null;
    this.#valid = { administrator, binlog };
  }

  /** True also if the administrator's account was dropped. */
  get isLocked(): boolean {
    return this.#isLocked;
  }

  /** A primary has described the administrator since this node started. */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  get lacks(): AdministratorFacts['lacks'] {
    return this.#lacks;
  }

  /** The accounts whose files have a valid password, for this node's own logins. */
  get valid(): PortAccounts {
    const { administrator, binlog } = this.#valid;
    return { binlog, administrator: this.#isLocked ? null : administrator };
  }

  /**
   * The accounts whose files open the binlog port and the gRPC port. An administrator that is not
   * among them logs in there like any MySQL account, which needs a primary.
   */
  get admitted(): PortAccounts {
    const isTrusted = this.#isConfirmed && this.#lacks === undefined;
    return isTrusted ? this.valid : { ...this.valid, administrator: null };
  }

  /** Why this node's file for `binlog` is of no use. */
  get faults(): readonly string[] {
    const { binlog } = this.#options.files.current;
    if (binlog === null || this.#valid.binlog !== null) return [];
    return [`its file has a former password of ${binlog.user}, so that account cannot log in here`];
  }

  /** A file that cannot be read leaves the administrator without a password until `take`. */
  async load(): Promise<void> {
    try {
      const text = (await this.#options.passwordsFile?.read()) ?? null;
      if (text !== null) this.#passwords = storedSchema.parse(JSON.parse(text));
    } catch {
      this.#passwords = { hashes: [], replacedBinlog: [] };
    }
    this.#storedPasswords = this.#passwords;
    await this.checkFiles();
  }

  async isAdministratorsPassword(password: string): Promise<boolean> {
    const { hashes } = this.#passwords;
    const proven = this.#proven;
    const digest = hash('sha256', password);
    if (hashes === undefined) {
      const ofFile = this.#options.files.current.administrator?.password;
      return ofFile !== undefined && digest === hash('sha256', ofFile);
    }
    if (proven.has(digest)) return true;
    const bytes = utf8(password);
    // An empty hash also stands for a plugin that admits nobody, or checks passwords elsewhere.
    if (bytes.length === 0 || bytes.length > passwordBytesMax) return false;
    const matches = await Promise.all(hashes.map((stored) => isHashOf(stored, bytes)));
    if (matches.includes(true)) proven.add(digest);
    return matches.includes(true);
  }

  /** Calls of this and of `checkFiles` must not overlap. */
  async take({ administrator, replacedBinlog = [] }: AccessReport): Promise<void> {
    const { files, logger } = this.#options;
    const facts = administrator?.user === files.current.administrator?.user ? administrator : null;
    const { hashes } = facts ?? this.#passwords;
    const passwords = { ...(hashes && { hashes }), replacedBinlog };
    if (!isDeepStrictEqual(passwords, this.#passwords)) {
      this.#passwords = passwords;
      this.#proven = new Set();
      await this.checkFiles();
    }
    if (facts === null) return;
    const { user, isLocked } = facts;
    if (isLocked && !this.#isLocked) logger.warn('administrator-locked', { user });
    if (!isLocked && this.#isLocked) logger.info('administrator-unlocked', { user });
    this.#isLocked = isLocked;
    this.#lacks = facts.lacks;
    this.#isConfirmed = true;
  }

  /** Finds out which files have a valid password. */
  async checkFiles(): Promise<void> {
    const { administrator, binlog } = this.#options.files.current;
    const { replacedBinlog } = this.#passwords;
    const isCurrent =
      administrator && (await this.isAdministratorsPassword(administrator.password));
    const replaced = binlog && (await findMark(binlog.password, replacedBinlog, this.#marks));
    this.#valid = {
      administrator: isCurrent ? administrator : null,
      binlog: replaced === undefined ? binlog : null,
    };
  }

  /** Writes what has changed. */
  async store(): Promise<void> {
    const { mark, passwordsFile } = this.#options;
    const passwords = this.#passwords;
    const isLocked = this.#isLocked;
    if (isLocked !== this.#isMarked) await mark?.write(isLocked);
    this.#isMarked = isLocked;
    if (passwords !== this.#storedPasswords)
      await passwordsFile?.replace(`${JSON.stringify(passwords)}\n`);
    this.#storedPasswords = passwords;
  }
}
