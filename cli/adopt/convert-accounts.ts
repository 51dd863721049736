import type { Connection } from 'mysql2/promise';
import type { Clock } from '../../base/clock.ts';
import {
  type AppAccount,
  ensureAppAccount,
} from '../../mysql-bridge/server/accounts/app-account.ts';
import { createConnection } from '../../mysql-bridge/server/connection/driver.ts';
import { ownSessionSettings } from '../../mysql-bridge/server/connection/session-settings.ts';
import { SqlConnection } from '../../mysql-bridge/server/connection/sql-connection.ts';
import { internalUser } from '../../node/wiring/proxy-options.ts';
import { readClusterAccounts } from '../import/cluster-accounts.ts';
import {
  hasLostConnection,
  serverError,
  sessionOptions,
  wireText,
} from '../import/cluster-connection.ts';
import { type OldAccount, planAccounts } from '../import/core/accounts.ts';
import type { FindingList } from '../import/core/findings.ts';
import { permissiveSettingsSql } from '../import/core/stored-definition.ts';
import { OldServer } from '../import/old-server.ts';
import { keepOnlyAccounts } from './orphaned-privileges.ts';
import type { ProgramChange } from './stored-programs.ts';

// Gives a copy the accounts of a new cluster, and then imports the source's as its administrator.
// So MySQL itself keeps each account within the administrator's privileges.

export interface AccountConversion {
  readonly accounts: readonly OldAccount[];
  readonly programs: readonly ProgramChange[];
  /** See `GrantTargets`. */
  readonly objects: readonly string[];
  readonly patternSchemas?: readonly string[] | undefined;
}

/** Statements that belong together, with one character for each byte. */
export type ConversionStep = Pick<ProgramChange, 'what' | 'statements'>;
export type FailedStep = ConversionStep & { readonly why: string };

const mysqlUsers = ['mysql.sys', 'mysql.session', 'mysql.infoschema'];

/** It can be repeated after any interruption. The first of `own` is the administrator. */
export async function convertAccounts(
  copy: OldServer,
  { accounts, programs, objects, patternSchemas }: AccountConversion,
  { own, clock }: { readonly own: readonly [AppAccount, ...AppAccount[]]; readonly clock: Clock },
  findings: FindingList,
): Promise<readonly FailedStep[]> {
  for (const { drop } of programs) await copy.query(drop);
  await dropAccounts(copy);
  await copy.query('SET GLOBAL partial_revokes = ON');
  using closers = new DisposableStack();
  const { host: path } = copy.address;
  const control = new SqlConnection({ ...copy.address, endpoint: { kind: 'socket', path } }, clock);
  closers.defer(() => control.close());
  for (const account of own) await ensureAppAccount({ account, control, matches: new Map() });

  const [{ user, password }] = own;
  const administrator = closers.use(await OldServer.open({ ...copy.address, user, password }));
  await administrator.query(ownSessionSettings);
  const cluster = {
    ...(await readClusterAccounts({ run: (sql) => administrator.query(sql) }, [])),
    objects: new Set(objects),
    patternSchemas,
  };
  for (const finding of planAccounts(accounts, cluster).findings) findings.add(finding);
  // A move may follow, whose cutover must recognize the accounts that have lost their passwords.
  const planned = planAccounts(accounts, { ...cluster, isFollowing: true });
  const connection = await createConnection({
    user,
    password,
    socketPath: path,
    ...sessionOptions('bytes'),
  });
  connection.on('error', () => undefined);
  closers.defer(() => connection.destroy());
  const steps = planned.steps.map(({ what, sql }) => ({
    what,
    statements: [permissiveSettingsSql, wireText(Buffer.from(sql))],
  }));
  // A view needs its definer, and a grant needs its view. A view may also need a grant on another.
  let failed = await runSteps([...steps, ...programs], connection);
  for (let before = Number.POSITIVE_INFINITY; failed.length < before;) {
    before = failed.length;
    failed = await runSteps(failed, connection);
  }
  return failed;
}

/** `root` and the node's account have been created anew when the server started. */
async function dropAccounts(copy: OldServer): Promise<void> {
  const kept = ['root', internalUser, ...mysqlUsers].map((user) => `${user}@localhost`);
  await keepOnlyAccounts((sql) => copy.query(sql), kept);
  // Those that MySQL 5.7 has created still have a plugin that newer servers do not load.
  const closed = 'IDENTIFIED WITH caching_sha2_password BY RANDOM PASSWORD ACCOUNT LOCK';
  for (const user of mysqlUsers)
    await copy.query(`ALTER USER IF EXISTS '${user}'@localhost ${closed}`);
}

async function runSteps(
  steps: readonly ConversionStep[],
  connection: Connection,
): Promise<readonly FailedStep[]> {
  const failed: FailedStep[] = [];
  for (const step of steps) {
    const errors: string[] = [];
    // The last statements of a step set the collation of its schema back, also after an error.
    for (const sql of step.statements)
      await connection.query(sql).catch((thrown: unknown) => {
        if (hasLostConnection(thrown)) throw thrown;
        errors.push(serverError(thrown));
      });
    if (errors[0] !== undefined) failed.push({ ...step, why: errors[0] });
  }
  return failed;
}
