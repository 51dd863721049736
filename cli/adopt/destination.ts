import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { AppAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { isWitness } from '../../node/config/own-member.ts';
import { readExactPassword } from '../../node/config/secret-files.ts';
import { isClaimed } from '../../node/directory/data-directory.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { readFounder } from '../restore/found-cluster.ts';
import type { AdoptionState } from './adoption-state.ts';
import { adoptRefused } from './errors.ts';

// Whether the node in `--into` can become the first of a cluster, without harm to any files.

const newDirectory = 'give --into a new directory, or one that binraft init has just made';

/** `source` is a real path. */
export function checkApart(source: string, into: string, config: NodeConfig | null): void {
  const data = realPath(config?.dataDirectory ?? into);
  const isWithin = (inner: string, outer: string): boolean => `${inner}/`.startsWith(`${outer}/`);
  if (isWithin(realPath(into), source) || isWithin(data, source) || isWithin(source, data))
    throw adoptRefused(
      `${source} and the node's directory must not be inside each other: ${newDirectory}`,
    );
}

export function checkDestination(
  into: string,
  earlier: AdoptionState | null,
  wanted: Pick<AdoptionState, 'source' | 'isTakenOver' | 'mysqlVersion'>,
): void {
  const fault = faultOf(into, earlier);
  if (fault !== null) throw adoptRefused(`${fault}: ${newDirectory}`);
  const describe = ({ source, isTakenOver, mysqlVersion }: typeof wanted): string =>
    `${source}, ${isTakenOver ? 'with' : 'without'} --take-over, on MySQL ${mysqlVersion}`;
  if (earlier === null || earlier.next.step === 'copy' || describe(earlier) === describe(wanted))
    return;
  throw adoptRefused(
    `${into} has the files of an adoption of ${describe(earlier)}: repeat that command, or ${newDirectory}`,
  );
}

function faultOf(into: string, earlier: AdoptionState | null): string | null {
  const config = readFounder(into)?.config;
  if (config === undefined)
    return readdirSync(into).length > 0 ? `${into} is not empty, and has no node.yaml` : null;
  const { node, dataDirectory } = config;
  if (isWitness(config) || config.newcomer) return `${node} is a witness or a newcomer`;
  const hasRun =
    existsSync(dataPath(dataDirectory, 'mysqlData')) ||
    (isClaimed(dataDirectory) && earlier?.next.step !== 'found');
  if (hasRun) return `${node} in ${into} has run already`;
  const isRestoring = earlier === null && existsSync(dataPath(dataDirectory, 'restoring'));
  return isRestoring ? `a restore into ${into} is not finished` : null;
}

/** Without a `node.yaml`, these are the accounts of `binraft up`. */
export function ownAccountNames(config: NodeConfig | null): ReadonlySet<string> {
  const users =
    config === null ? ['administrator', 'app'] : readOwnAccounts(config).map(({ user }) => user);
  return new Set(users.map((user) => `${user}@%`));
}

/** The administrator comes first. */
export function readOwnAccounts({ accounts }: NodeConfig): readonly [AppAccount, ...AppAccount[]] {
  const { administrator, app } = accounts;
  if (administrator === null)
    throw adoptRefused(
      "node.yaml must have accounts.administrator, which takes the place of the source's root",
    );
  const read = ({ user, passwordFile }: typeof administrator): AppAccount => ({
    user,
    password: readExactPassword(passwordFile),
  });
  return [{ ...read(administrator), isAdministrator: true }, ...(app === null ? [] : [read(app)])];
}

/** The path need not exist. */
export function realPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPath(dirname(path)), basename(path));
}
