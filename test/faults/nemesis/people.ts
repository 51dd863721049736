import type { Connection } from 'mysql2/promise';
import type { Nemesis, Strike, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import {
  type ServingLeader,
  servingLeader,
  statuses,
} from '../../../cli/scratch/serving-leader.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import { eventually } from '../../support/eventually.ts';
import { isDead, kill, lifeOf } from '../../support/processes.ts';
import type { FaultNode, FaultSite } from '../site.ts';
import { peopleVariants } from './catalogue.ts';
import { schemaChanges } from './schema-changes.ts';
import { appSession, leaderSession, nodeOf, repeat, stormFault } from './sql-faults.ts';

// Everyday work of database users that can disturb a cluster, done with the application's account.

const database = 'fault_people';
const seenMs = 60_000;

export const people: Nemesis<FaultSite> = {
  async strike(strike): Promise<StruckFault> {
    const variant = peopleVariants.find((name) => name === strike.variant);
    if (variant === undefined) throw new Error(`no such variant: ${strike.variant}`);
    return await strikes[variant](strike, await makeDatabase(strike.site));
  },
};

const strikes: Readonly<
  Record<
    (typeof peopleVariants)[number],
    (strike: Strike<FaultSite>, leader: ServingLeader) => Promise<StruckFault>
  >
> = {
  'idle-readers': ({ site }) => blockingReaders(site, ['BEGIN', `SELECT * FROM ${readTable}`]),
  'locking-readers': ({ site }) => blockingReaders(site, [`LOCK TABLES ${readTable} READ`]),
  'schema-changes': changeSchemas,
};

/** Changes tables that have no primary key. */
export const keyless: Nemesis<FaultSite> = {
  async strike(strike): Promise<StruckFault> {
    return await useKeylessTables(strike, await makeDatabase(strike.site));
  },
};

/** Returns the leader that has created it. */
async function makeDatabase(site: FaultSite): Promise<ServingLeader> {
  const statement = `CREATE DATABASE IF NOT EXISTS ${database}`;
  const { leader, session } = await leaderSession(site, statement);
  session.destroy();
  return leader;
}

const readTable = `${database}.looked_at`;

/**
 * Leaves a read transaction open on the read-only port of every node that answers, alters the
 * table, and kills the leader's MySQL. Writes must resume.
 */
async function blockingReaders(
  site: FaultSite,
  statements: readonly string[],
): Promise<StruckFault> {
  // The set-up is repeated if another fault changes the leader meanwhile.
  const { leader, readers } = await eventually(
    () => readAndAlter(site, statements),
    'sessions stand before an ALTER TABLE',
    seenMs,
  );
  const server = lifeOf(leader.mysqldPid);
  const atMs = performance.now();
  kill(server.pid, 'SIGKILL');
  const isGone = await eventually(async () => isDead(server) || null, 'it died', seenMs).catch(
    () => false,
  );
  return {
    atMs,
    confirmed: isGone,
    isMajorityWhole: true,
    detail: `${readers.length} sessions after ${statements.join('; ')} stand before an ALTER TABLE; the server of ${leader.id}, process ${server.pid}, ${isGone ? 'is killed' : 'lives on'}`,
    end: async () => {
      for (const each of readers) each.destroy();
      return await allNodesBack(site, [server]);
    },
  };
}

async function readAndAlter(
  site: FaultSite,
  statements: readonly string[],
): Promise<{ readonly leader: ServingLeader; readonly readers: readonly Connection[] }> {
  const leader = await servingLeader(site);
  const writer = await appSession(site, leader.id);
  const readers: Connection[] = [];
  try {
    await writer.query(`DROP TABLE IF EXISTS ${readTable}`);
    await writer.query(`CREATE TABLE ${readTable} (id INT PRIMARY KEY, v INT)`);
    await writer.query(`INSERT INTO ${readTable} VALUES (1, 1), (2, 2)`);
    // An overlapping fault can keep a node away for longer than this one waits.
    for (const { node } of await statuses(site)) {
      readers.push(await reader(site, nodeOf(site, node), statements));
    }
    await writer.query(`ALTER TABLE ${readTable} ADD COLUMN w INT, ALGORITHM=COPY`);
    return { leader, readers };
  } catch (thrown) {
    for (const each of readers) each.destroy();
    throw thrown;
  } finally {
    writer.destroy();
  }
}

/** A replica may not have the table yet. */
async function reader(
  site: FaultSite,
  { host, readOnlyPort }: FaultNode,
  statements: readonly string[],
): Promise<Connection> {
  return await eventually(
    async () => {
      const session = await createConnection({
        host,
        port: readOnlyPort,
        user: site.appUser,
        password: site.appPassword,
      });
      session.on('error', () => undefined);
      try {
        for (const statement of statements) await session.query(statement);
        return session;
      } catch (thrown) {
        session.destroy();
        throw thrown;
      }
    },
    'a read-only port shows the table',
    seenMs,
  );
}

/**
 * Each iteration creates and fills a table, and applies one kind of schema change. The tables are
 * kept, and compared at the end.
 */
async function changeSchemas(
  strike: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const { site, random } = strike;
  const first = random.below(0, schemaChanges.length);
  return await turns(strike, leader, {
    detail: `tables are made and changed on ${leader.id}`,
    turn: async (session, turn) => {
      const way = (first + turn) % schemaChanges.length;
      const table = `${database}.changed_${way}`;
      await session.query(`DROP TABLE IF EXISTS ${table}, ${table}_2`);
      await session.query(
        `CREATE TABLE ${table} (id INT AUTO_INCREMENT PRIMARY KEY, v INT NOT NULL, note VARCHAR(40))`,
      );
      await session.query(`INSERT INTO ${table} (v, note) ${numbers(300)}`);
      for (const statement of schemaChanges[way] ?? []) {
        await session.query(statement.replaceAll('{t}', table));
      }
    },
    site,
  });
}

/**
 * Several sessions fill a table without a key. Then all its rows are updated at once, and a key is
 * added and used.
 */
async function useKeylessTables(
  strike: Strike<FaultSite>,
  leader: ServingLeader,
): Promise<StruckFault> {
  const { site } = strike;
  return await turns(strike, leader, {
    detail: `tables without a key are filled and changed on ${leader.id}`,
    turn: async (session, turn) => {
      const table = `${database}.keyless_${turn % 5}`;
      await session.query(`DROP TABLE IF EXISTS ${table}`);
      await session.query(`CREATE TABLE ${table} (v INT, note VARCHAR(40))`);
      const writers = await Promise.all([1, 2, 3, 4].map(() => appSession(site, leader.id)));
      try {
        await Promise.all(
          writers.map(async (writer) => {
            for (let batch = 0; batch < 10; batch += 1) {
              await writer.query(`INSERT INTO ${table} ${numbers(100)}`);
            }
          }),
        );
      } finally {
        for (const writer of writers) writer.destroy();
      }
      await session.query(`UPDATE ${table} SET v = v + 1`);
      await session.query(`DELETE FROM ${table} WHERE v % 7 = 0 LIMIT 50`);
      // This may be refused, but must not number the rows differently on another node.
      await session
        .query(`ALTER TABLE ${table} ADD id INT AUTO_INCREMENT PRIMARY KEY`)
        .then(() => session.query(`UPDATE ${table} SET note = 'changed' WHERE id % 3 = 0`))
        .catch(() => undefined);
    },
    site,
  });
}

async function turns(
  { over }: Strike<FaultSite>,
  leader: ServingLeader,
  options: {
    readonly site: FaultSite;
    readonly detail: string;
    turn(session: Connection, turn: number): Promise<void>;
  },
): Promise<StruckFault> {
  const { site, detail } = options;
  const atMs = performance.now();
  let session: Connection | null = null;
  const storm = repeat(over, async (turn) => {
    session ??= await appSession(site, leader.id);
    try {
      await options.turn(session, turn);
      return true;
    } catch (thrown) {
      session.destroy();
      session = null;
      throw thrown;
    }
  });
  return await stormFault(site, { atMs, storm, detail, close: () => session?.destroy() });
}

/** Rows of a number and a text, as the source of an INSERT. */
function numbers(count: number): string {
  return `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count}) SELECT i, CONCAT('row ', i) FROM n`;
}
