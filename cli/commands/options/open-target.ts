import type { ObjectStore } from '../../../node/backup/store/object-store.ts';
import type { StoreShell } from '../../../node/backup/store/store-wait.ts';
import { openStore, type StoreArguments } from '../../client/open-store.ts';
import { standardError } from '../../shell/standard-streams.ts';

/** Opens the backup of a command. Waits show on standard error, because the output may be JSON. */
export function openTarget(
  target: string,
  options: StoreArguments,
  shell: Omit<StoreShell, 'terminal'>,
): Promise<ObjectStore> {
  return openStore(target, options, { ...shell, terminal: standardError });
}
