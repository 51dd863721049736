import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import type { AppAccount } from '../../mysql-bridge/server/app-account.ts';
import type { World } from '../world.ts';
import type { NodeConfig } from './config-schema.ts';
import { exactPassword } from './secret-files.ts';

const lookMs = 2000;
const purposes = ['app', 'administrator', 'binlog'] as const;

type Purpose = (typeof purposes)[number];

/** The accounts that `node.yaml` names, with their passwords; null where it names none. */
export type NamedAccounts = Readonly<Record<Purpose, AppAccount | null>>;

export interface AccountFilesOptions {
  readonly config: Pick<NodeConfig, 'accounts'>;
  readonly world: Pick<World, 'clock' | 'readAccount'>;
  readonly logger: Logger;
}

/** The password files of a node, which may change while it runs. */
export class AccountFiles {
  readonly #options: AccountFilesOptions;
  readonly #faults = new Map<Purpose, string>();
  #current: NamedAccounts;

  /** FatalError CONFIG_INVALID when a file cannot be read. */
  constructor(options: AccountFilesOptions) {
    const { app, administrator, binlog } = options.config.accounts;
    const { readAccount } = options.world;
    this.#options = options;
    this.#current = {
      app: app && readAccount(app),
      administrator: administrator && readAccount(administrator),
      binlog: binlog && readAccount(binlog),
    };
  }

  get current(): NamedAccounts {
    return this.#current;
  }

  /** Why password files were not accepted. Their accounts keep the previous passwords. */
  get faults(): readonly string[] {
    return [...this.#faults.values()];
  }

  /** Reloads the files until the returned function is called. */
  keepFresh(onChanged: (accounts: NamedAccounts) => void): () => void {
    if (purposes.every((purpose) => this.#current[purpose] === null)) return () => undefined;
    return this.#options.world.clock.every(lookMs, () => {
      const before = this.#current;
      for (const purpose of purposes) this.#look(purpose);
      if (this.#current !== before) onChanged(this.#current);
    });
  }

  #look(purpose: Purpose): void {
    const { config, logger, world } = this.#options;
    const named = config.accounts[purpose];
    if (named === null) return;
    this.#faults.delete(purpose);
    try {
      const found = world.readAccount(named);
      if (found.password === this.#current[purpose]?.password) return;
      const password = exactPassword(found.password, named.passwordFile);
      this.#current = { ...this.#current, [purpose]: { ...found, password } };
      logger.info('password-changed', { user: found.user });
    } catch (thrown) {
      this.#faults.set(purpose, messageOf(thrown));
    }
  }
}
