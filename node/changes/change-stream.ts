import { cutText } from '../../base/cut-text.ts';
import type { ReadScope } from '../../mysql-bridge/consumers/read-scope.ts';
import type { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { isConsumerName } from '../../mysql-bridge/replication/source/consumer-position.ts';
import type { ChangeBatch } from './batcher.ts';
import { CascadeWatch } from './cascades/cascade-watch.ts';
import { readKeys } from './cascades/read-keys.ts';
import type { ReplicaPorts } from './copy/copy-replica.ts';
import { copyTables } from './copy/initial-copy.ts';
import { missingTableWarnings } from './copy/missing-tables.ts';
import { parseCursor } from './cursor.ts';
import { DebeziumFormat, type DebeziumOptions } from './debezium/debezium-format.ts';
import { defaultFormat } from './envelope.ts';
import { ChangesError } from './errors.ts';
import { committedNow, type FollowedRange, followLog } from './follow-log.ts';
import type { NodePorts, TurnOptions } from './node-turns.ts';
import { TableChoice } from './table-choice.ts';

/** A consumer's request, before validation. */
export interface ConsumerRequest {
  /** The cursor after which to go on; empty if the consumer has none yet. */
  readonly cursor: string;
  /** Without a cursor, whether to begin with a copy of the existing rows, instead of from now. */
  readonly wantsCopy: boolean;
  /** See `TableChoice`. */
  readonly tables: readonly string[];
  /** Makes the nodes keep the log for this consumer; empty if it has no name. */
  readonly name: string;
  /** Whether the stream ends after what was committed when it began. */
  readonly endsWhenCaughtUp: boolean;
  /** The largest JSON text of one event. */
  readonly eventBytesMax: number;
  /** Whether rows that follow each other share an event. */
  readonly isGrouped: boolean;
  /** Whether changes that can have no events give a warning. Otherwise they end the stream. */
  readonly keepsGoing: boolean;
  /** Asks for Debezium's format in place of the default one. */
  readonly debezium?: Omit<DebeziumOptions, 'keepsGoing'> | undefined;
}

export interface ClusterAccess extends TurnOptions {
  readonly binlog: NodePorts;
  /**
   * The primary's ports, for an initial copy and for foreign keys; see `CopyAccess`. Null if there
   * is no account for it.
   */
  readonly primary: NodePorts | null;
  readonly replicas?: ReplicaPorts | undefined;
  /** The tables that the consumer may read, if those are fewer than the accounts above may. */
  readonly scope?: ReadScope | null;
}

/** The stream of one consumer. Rejects with a ChangesError, or with the reason of the signal. */
export async function* streamChanges(
  request: ConsumerRequest,
  cluster: ClusterAccess,
): AsyncGenerator<ChangeBatch, void> {
  const { name, eventBytesMax, isGrouped, keepsGoing, debezium } = request;
  if (name !== '' && !isConsumerName(name)) {
    const message = `the name ${JSON.stringify(cutText(name, 80))} must be 1 to 64 letters, digits, dots, dashes and underscores`;
    throw new ChangesError('CHANGES_BAD_REQUEST', message);
  }
  const tables = new TableChoice(request.tables, false, cluster.scope);
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const format =
    debezium === undefined
      ? defaultFormat(isGrouped)
      : new DebeziumFormat({ ...debezium, keepsGoing }, warn);
  const cascades = new CascadeWatch(keepsGoing ? warn : null);
  // An initial copy refuses a table that does not exist.
  let areNamesChecked = request.wantsCopy && request.cursor === '';
  for await (const batch of copyAndFollow(
    request,
    { tables, eventBytesMax, format, cascades },
    cluster,
  )) {
    if (!areNamesChecked)
      warnings.push(...(await missingTableWarnings(tables, cluster.primary, cluster.clock)));
    areNamesChecked = true;
    yield { ...batch, warnings: warnings.splice(0) };
  }
}

async function* copyAndFollow(
  request: ConsumerRequest,
  { cascades, ...wanted }: Required<Omit<FollowedRange, 'after' | 'until' | 'learnKeys'>>,
  cluster: ClusterAccess,
): AsyncGenerator<ChangeBatch, void> {
  const access = { ...cluster, name: request.name };
  let after: GtidSet;
  if (request.cursor !== '') after = parseCursor(request.cursor);
  else if (!request.wantsCopy) after = await committedNow(access);
  else if (cluster.primary !== null)
    after = yield* copyTables(wanted, { ...access, primary: cluster.primary });
  else {
    const message =
      'an initial copy needs an administrator: set accounts.administrator in node.yaml, and do not lock that account';
    throw new ChangesError('CHANGES_ACCESS_DENIED', message);
  }
  const until = request.endsWhenCaughtUp ? await committedNow(access) : null;
  const learnKeys = async (seen: GtidSet, tables: TableChoice): Promise<void> => {
    cascades.isWaiting = true;
    cascades.keys = await readKeys(seen, tables, access);
    cascades.isWaiting = false;
  };
  yield* followLog({ ...wanted, after, until, cascades, learnKeys }, access);
}
