import { messageOf } from '../../base/errors.ts';
import type { ReadFile } from '../../base/file-reader.ts';
import type { Logger } from '../../base/logger.ts';
import { schedule } from '../../base/scheduler.ts';
import type { AppAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import type { World } from '../world.ts';
import type { NodeConfig } from './config-schema.ts';
import { exactPassword } from './secret-files.ts';

type Purpose = 'app' | 'administrator' | 'binlog';
type NamedFile = NodeConfig['accounts']['others'][number];

/** The accounts that `node.yaml` names, with their passwords; null where it names none. */
export type NamedAccounts = Readonly<Record<Purpose, AppAccount | null>> & {
  readonly others: readonly AppAccount[];
};

export interface AccountFilesOptions {
  readonly config: Pick<NodeConfig, 'accounts'>;
  readonly world: Pick<World, 'clock' | 'readAccount' | 'readAhead'>;
  readonly logger: Logger;
}

/** The password files of a node, which may change while it runs. */
export class AccountFiles {
  readonly #options: AccountFilesOptions;
  readonly #faults = new Map<NamedFile, string>();
  readonly #accounts: Map<NamedFile, AppAccount>;

  /** FatalError CONFIG_INVALID when a file cannot be read. */
  constructor(options: AccountFilesOptions) {
    const { app, administrator, binlog, others } = options.config.accounts;
    const files = [app, administrator, binlog, ...others].filter((named) => named !== null);
    this.#options = options;
    this.#accounts = new Map(files.map((named) => [named, options.world.readAccount(named)]));
  }

  get current(): NamedAccounts {
    const { app, administrator, binlog, others } = this.#options.config.accounts;
    const read = (named: NamedFile | null): AppAccount | null =>
      named && (this.#accounts.get(named) ?? null);
    return {
      app: read(app),
      administrator: read(administrator),
      binlog: read(binlog),
      others: others.flatMap((named) => read(named) ?? []),
    };
  }

  /** Why password files were not accepted. Their accounts keep the previous passwords. */
  get faults(): readonly string[] {
    return [...this.#faults.values()];
  }

  /** Reloads the files until the returned function is called. */
  keepFresh(onChanged: (accounts: NamedAccounts) => void): () => void {
    if (this.#accounts.size === 0) return () => undefined;
    const { world } = this.#options;
    const files = [...this.#accounts.keys()];
    let isStopped = false;
    const run = async (): Promise<void> => {
      const read = await world.readAhead?.(files.map(({ passwordFile }) => passwordFile));
      if (isStopped) return;
      const changed = files.filter((named) => this.#reload(named, read));
      if (changed.length > 0) onChanged(this.current);
    };
    const task = schedule(world, 'passwordFiles', { run });
    return () => {
      isStopped = true;
      void task.stop();
    };
  }

  /** Returns whether the password has changed. */
  #reload(named: NamedFile, read: ReadFile | undefined): boolean {
    const { logger, world } = this.#options;
    this.#faults.delete(named);
    try {
      const found = world.readAccount(named, read);
      if (found.password === this.#accounts.get(named)?.password) return false;
      const password = exactPassword(found.password, named.passwordFile);
      // A file that is moved into place keeps the time at which it was prepared.
      this.#accounts.set(named, { ...found, password, writtenMs: world.clock.wallMs() });
      logger.info('password-changed', { user: found.user });
      return true;
    } catch (thrown) {
      this.#faults.set(named, messageOf(thrown));
      return false;
    }
  }
}
