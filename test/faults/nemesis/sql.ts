import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { Nemesis, Strike, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import { type ServingLeader, servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { isDead, lifeOf } from '../../support/processes.ts';
import { connectRoot } from '../../support/root-connection.ts';
import type { FaultSite } from '../site.ts';
import { sqlVariants } from './catalogue.ts';
import { rogueFollower, rogueLeader, rogueThatLeaves } from './rogue-replica.ts';
import {
  appSession,
  leaderSession,
  nodeOf,
  repeat,
  replacedFault,
  runningReplica,
  stormFault,
} from './sql-faults.ts';
import { unloggedOnFollower, unloggedOnPrimary } from './unlogged.ts';

// Faults that a user or an administrator can cause with SQL alone (HAZARDS N8, H2, H7, H9, H10).

export const sql: Nemesis<FaultSite> = {
  async strike(strike): Promise<StruckFault> {
    const variant = sqlVariants.find((name) => name === strike.variant);
    if (variant === undefined) throw new Error(`no such variant: ${strike.variant}`);
    return await strikes[variant](strike, await servingLeader(strike.site));
  },
};

const strikes: Readonly<
  Record<
    (typeof sqlVariants)[number],
    (strike: Strike<FaultSite>, leader: ServingLeader) => Promise<StruckFault>
  >
> = {
  'kill-storm': killStorm,
  'flush-logs': flushLogs,
  shutdown: shutDown,
  'semisync-off': semisyncOff,
  'writable-follower': writableFollower,
  'other-engine': otherEngine,
  'other-engine-by-admin': otherEngineByAdmin,
  xa: xaRefused,
  'rogue-replica': rogueLeader,
  'rogue-that-leaves': rogueThatLeaves,
  'rogue-on-follower': rogueFollower,
  'unlogged-on-primary': unloggedOnPrimary,
  'unlogged-on-follower': unloggedOnFollower,
};

/** The application's own user kills its sessions, every other one by KILL QUERY. */
async function killStorm(
  { site, over }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const atMs = performance.now();
  let session: Connection | null = null;
  const storm = repeat(over, async (turn) => {
    session ??= await appSession(site, leader.id);
    try {
      const [rows] = await session.query<RowDataPacket[]>(
        'SELECT id AS id FROM information_schema.processlist WHERE id <> CONNECTION_ID() ORDER BY RAND() LIMIT 1',
      );
      const [victim] = rows;
      if (victim === undefined) return false;
      await session.query(`KILL ${turn % 2 === 0 ? 'QUERY ' : ''}${Number(victim['id'])}`);
      return true;
    } catch (thrown) {
      session.destroy();
      session = null;
      throw thrown;
    }
  });
  return await stormFault(site, {
    atMs,
    storm,
    detail: `sessions of ${site.appUser} on ${leader.id} are killed`,
    close: () => session?.destroy(),
  });
}

/** An administrator rotates the primary's binlog again and again. */
async function flushLogs(
  { site, over }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const root = await connectRoot(nodeOf(site, leader.id));
  const atMs = performance.now();
  const storm = repeat(over, async () => {
    await root.query('FLUSH BINARY LOGS');
    return true;
  });
  return await stormFault(site, {
    atMs,
    storm,
    detail: `the binlog of ${leader.id} is rotated`,
    close: () => root.destroy(),
  });
}

/** An administrator shuts down the primary's MySQL directly, bypassing its node. */
async function shutDown({ site }: Strike<FaultSite>, leader: ServingLeader): Promise<StruckFault> {
  return await harm(site, leader, 'SHUTDOWN');
}

/**
 * Without semisync, commits would be acknowledged without a majority. The node must turn it on
 * again, or fence itself and rebuild its server.
 */
async function semisyncOff(
  { site }: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const server = lifeOf(leader.mysqldPid);
  await using root = await connectRoot(nodeOf(site, leader.id));
  const atMs = performance.now();
  await root.query('SET GLOBAL rpl_semi_sync_source_enabled = 0').catch(() => undefined);
  const outcome = await eventually(async () => {
    if (isDead(server)) return 'that server is gone';
    const [rows] = await root.query<RowDataPacket[]>(
      'SELECT 1 WHERE @@rpl_semi_sync_source_enabled',
    );
    return rows.length > 0 ? 'it is on again' : null;
  }, 'no server runs without semisync').catch(() => null);
  return {
    atMs,
    confirmed: outcome !== null,
    isMajorityWhole: true,
    detail: `semisync is turned off on ${leader.id}: ${outcome ?? 'it STAYS off'}`,
    end: () => allNodesBack(site),
  };
}

/** Runs a statement on the primary after which its mysqld process must end. */
async function harm(
  site: FaultSite,
  leader: ServingLeader,
  statement: string,
): Promise<StruckFault> {
  const server = lifeOf(leader.mysqldPid);
  await using root = await connectRoot(nodeOf(site, leader.id));
  const atMs = performance.now();
  // The server may be gone before it answers.
  await root.query(statement).catch(() => undefined);
  return await replacedFault(site, {
    atMs,
    isReplaced: () => isDead(server),
    detail: `${statement} on ${leader.id}, process ${server.pid}`,
  });
}

/**
 * Makes a follower writable and writes to it. The write must never commit, and the node must stop
 * that server.
 */
async function writableFollower(strike: Strike<FaultSite>): Promise<StruckFault> {
  const { site } = strike;
  const { node: follower, pid } = await runningReplica(strike);
  const server = lifeOf(pid);
  await using root = await connectRoot(follower);
  const atMs = performance.now();
  // The node may set the first statement back before the second arrives.
  const answer = await eventually(async () => {
    await root.query('SET GLOBAL read_only = 0').catch(() => undefined);
    return await root.query(`CREATE DATABASE errant_${follower.id}`).then(
      () => 'was answered',
      (thrown: unknown) => (/read-only/.test(String(thrown)) ? null : 'was refused'),
    );
  }, 'the write is tried on a writable server');
  const fault = await replacedFault(site, {
    atMs,
    isReplaced: () => isDead(server),
    detail: `a write on ${follower.id}, process ${pid}, ${answer}`,
  });
  return { ...fault, confirmed: fault.confirmed && answer === 'was refused' };
}

/** The server must refuse engines whose changes would survive a cut of the binlog. */
async function otherEngine(strike: Strike<FaultSite>): Promise<StruckFault> {
  const { leader, session } = await leaderSession(strike.site, engineDatabase);
  return await refused(strike, {
    session,
    // The proxy turns the engines that store rows into InnoDB.
    statements: engines.filter((text) => text.endsWith('BLACKHOLE')),
    errno: disabledEngine,
    detail: `tables of other engines are refused by ${leader.id}`,
  });
}

/** Other engines are refused even with all privileges. */
async function otherEngineByAdmin(
  strike: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const session = await connectRoot(nodeOf(strike.site, leader.id));
  await session.query(engineDatabase);
  return await refused(strike, {
    session,
    statements: engines,
    errno: disabledEngine,
    detail: `tables of other engines are refused by ${leader.id}, to root as well`,
  });
}

/** A prepared transaction would keep its locks through every failover. */
async function xaRefused(strike: Strike<FaultSite>): Promise<StruckFault> {
  const { leader, session } = await leaderSession(strike.site, 'DO 0');
  return await refused(strike, {
    session,
    statements: ["XA START 'x'", "/* a comment */ xa begin 'x'", 'XA RECOVER'],
    errno: notSupported,
    detail: `XA is refused on the port of ${leader.id}`,
  });
}

/**
 * Runs the statements in rotation, and expects the given error from each. One that is not refused
 * is reported when the fault ends.
 */
async function refused(
  { site, over }: Strike<FaultSite>,
  what: {
    readonly session: Connection;
    readonly statements: readonly string[];
    readonly errno: number;
    readonly detail: string;
  },
): Promise<StruckFault> {
  const { session, statements, errno, detail } = what;
  const taken = new Set<string>();
  const atMs = performance.now();
  const storm = repeat(over, async (turn) => {
    const statement = statements[turn % statements.length] ?? '';
    return await session.query(statement).then(
      () => {
        taken.add(statement);
        return false;
      },
      (thrown: { errno?: number }) => thrown.errno === errno,
    );
  });
  const fault = await stormFault(site, { atMs, storm, detail, close: () => session.destroy() });
  return {
    ...fault,
    end: async () => {
      const end = await fault.end();
      const [first] = taken;
      if (first === undefined) return end;
      return { ...end, confirmed: false, detail: `TAKEN: ${first}; ${end.detail}` };
    },
  };
}

const engineDatabase = 'CREATE DATABASE IF NOT EXISTS fault_engines';
const engines: readonly string[] = ['MyISAM', 'MEMORY', 'CSV', 'ARCHIVE', 'BLACKHOLE'].map(
  (engine) => `CREATE TABLE fault_engines.t (id INT NOT NULL) ENGINE=${engine}`,
);
/** ER_NOT_SUPPORTED_YET. */
const notSupported = 1235;
/** ER_DISABLED_STORAGE_ENGINE. */
const disabledEngine = 3161;
