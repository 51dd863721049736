import { cutText } from '../../base/cut-text.ts';
import type { AccountRights } from '../../mysql-bridge/consumers/consumer-access.ts';
import type { ReadScope } from '../../mysql-bridge/consumers/read-scope.ts';
import type { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import { isConsumerName } from '../../mysql-bridge/replication/source/consumer-position.ts';
import type { ChangeBatch } from './batcher.ts';
import { CascadeWatch } from './cascades/cascade-watch.ts';
import { readKeys } from './cascades/read-keys.ts';
import type { ReplicaPorts } from './copy/copy-replica.ts';
import { copyTables } from './copy/initial-copy.ts';
import { checkNames } from './copy/missing-tables.ts';
import { parseCursor } from './cursor.ts';
import { DebeziumFormat, type DebeziumOptions } from './debezium/debezium-format.ts';
import { defaultFormat } from './envelope.ts';
import { ChangesError } from './errors.ts';
import { committedNow, type FollowedRange, followLog } from './follow-log.ts';
import { GrantHistory } from './grants/grant-history.ts';
import { GrantWatch, type KnownGrants } from './grants/grant-watch.ts';
import { MissingChanges } from './missing-changes.ts';
import type { NodePorts, TurnOptions } from './node-turns.ts';
import { readAhead } from './read-ahead.ts';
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
  readonly debezium?: DebeziumOptions | undefined;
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
  /** With a `scope`: tells since when the consumer may read them. */
  readonly reader?: LimitedReader | undefined;
}

export interface LimitedReader {
  /** They were read before the stream began. */
  readonly rights: AccountRights;
  /** The rights as the primary has them after this call. Rejects if the stream must end. */
  confirm(): Promise<AccountRights>;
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
  const missing = new MissingChanges(keepsGoing);
  const format =
    debezium === undefined ? defaultFormat(isGrouped) : new DebeziumFormat(debezium, missing);
  // An initial copy refuses a table that does not exist.
  let areNamesChecked = request.wantsCopy && request.cursor === '';
  const wanted = { tables, eventBytesMax, format };
  for await (const batch of copyAndFollow(request, { ...wanted, missing }, cluster)) {
    if (!areNamesChecked) await checkNames(tables, { ...cluster, missing });
    areNamesChecked = true;
    yield { ...batch, warnings: missing.takeWarnings() };
  }
}

async function* copyAndFollow(
  request: ConsumerRequest,
  {
    missing,
    ...wanted
  }: Required<Pick<FollowedRange, 'tables' | 'eventBytesMax' | 'format' | 'missing'>>,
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
  const { reader } = cluster;
  const grantsAfter = async (seen: GtidSet, rights: AccountRights): Promise<KnownGrants> => {
    const ahead = await readAhead(seen, () => new GrantHistory(rights), access);
    return { history: ahead.reader, point: ahead.point };
  };
  const grants = reader && new GrantWatch(await grantsAfter(after, reader.rights), missing);
  const cascades = new CascadeWatch(missing);
  const learn: FollowedRange['learn'] = async (seen, facts) => {
    if (facts.wanted === 'keys') {
      cascades.isWaiting = true;
      cascades.keys = await readKeys(seen, facts.tables, access);
      cascades.isWaiting = false;
    } else if (reader !== undefined) grants?.learn(await grantsAfter(seen, await reader.confirm()));
  };
  yield* followLog({ ...wanted, after, until, cascades, missing, grants, learn }, access);
}
