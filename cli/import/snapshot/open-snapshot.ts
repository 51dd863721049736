import type { Clock } from '../../../base/clock.ts';
import type { GtidSet } from '../../../mysql-bridge/formats/binlog/gtid-set.ts';
import { beginSnapshot } from '../../../node/changes/copy/snapshot-point.ts';
import type { ImportTarget } from '../cluster-connection.ts';
import type { SourcePosition } from '../core/source-position.ts';
import {
  type DetailedDefinition,
  firstChange,
  type StoredDefinition,
} from '../core/stored-definition.ts';
import { ImportError } from '../errors.ts';
import type { OldServer } from '../old-server.ts';
import { readDefinitions, withDetails } from './read-definitions.ts';
import { beginAtPosition, beginSnapshotSql } from './snapshot-position.ts';
import { SnapshotSession } from './snapshot-session.ts';
import { unlockDefinitions } from './table-ranges.ts';

/** The rows and definitions of some schemas at one moment. `table-ranges.ts` reads the rows. */
export interface Snapshot extends Disposable {
  readonly session: SnapshotSession;
  readonly schemas: readonly string[];
  readonly definitions: readonly DetailedDefinition[];
}

export interface PositionedSnapshot extends Snapshot {
  /** If tables had to be locked, the position and the GTID set may disagree about other tables. */
  readonly place: Required<SourcePosition>;
}

const attemptsMax = 10;

/** Opens a snapshot at a known binlog position. Without `schemas`, it has all schemas of users. */
export async function openSourceSnapshot(
  server: OldServer,
  { schemas, clock }: { readonly schemas: readonly string[]; readonly clock: Clock },
): Promise<PositionedSnapshot> {
  const session = await SnapshotSession.atSource(server);
  return await openSnapshot(session, schemas, async (definitions) => {
    const tables = definitions.filter(({ kind }) => kind === 'table');
    const place = await beginAtPosition({ server, session, tables, clock });
    const [gtids] = await session.ask('SELECT @@gtid_mode AS mode');
    return gtids?.['mode'] === 'ON' ? place : { ...place, gtids: null };
  });
}

/** Opens a snapshot of a server that need not have a binlog. It takes no lock. */
export async function openPlainSnapshot(
  server: OldServer,
  schemas: readonly string[],
): Promise<Snapshot> {
  const session = await SnapshotSession.atSource(server);
  return await openSnapshot(session, schemas, () => session.ask(beginSnapshotSql));
}

export async function openClusterSnapshot(
  target: ImportTarget,
  schemas: readonly string[],
): Promise<Snapshot> {
  const session = await SnapshotSession.inCluster(target);
  return await openSnapshot(session, schemas, () => session.ask(beginSnapshotSql));
}

/** `place` has exactly the transactions that the snapshot sees. */
export async function openClusterSnapshotAtGtids(
  target: ImportTarget,
  schemas: readonly string[],
  clock: Clock,
): Promise<Snapshot & { readonly place: GtidSet }> {
  const session = await SnapshotSession.inCluster(target);
  return await openSnapshot(session, schemas, () => beginSnapshot(session, clock));
}

/** Definitions are not part of InnoDB's snapshot, so they are read before and after it begins. */
async function openSnapshot<Place>(
  session: SnapshotSession,
  named: readonly string[],
  begin: (definitions: readonly StoredDefinition[]) => Promise<Place>,
): Promise<Snapshot & { readonly place: Place }> {
  using onFailure = new DisposableStack();
  onFailure.use(session);
  for (let attempt = 1; ; attempt += 1) {
    const definitions = await withDetails(session, await readDefinitions(session, named));
    const place = await begin(definitions);
    await session.ask('SAVEPOINT unlocked');
    const changed = firstChange(definitions, await readDefinitions(session, named));
    if (changed === null) {
      await unlockDefinitions(session);
      const schemas = [...new Set(definitions.map(({ schema }) => schema))];
      const owned = onFailure.move();
      return { session, schemas, definitions, place, [Symbol.dispose]: () => owned.dispose() };
    }
    await session.ask('ROLLBACK');
    if (attempt < attemptsMax) continue;
    const message = `definitions at ${session.name} keep changing, most recently that of ${changed}; pause the schema changes, and run the same command again`;
    throw new ImportError('IMPORT_SOURCE_FAILED', message);
  }
}
