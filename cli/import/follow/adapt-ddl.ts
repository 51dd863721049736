import { fromUtf8 } from '../../../base/bytes.ts';
import { quoteName } from '../../../base/quote-name.ts';
import { StatusCode } from '../../../mysql-bridge/formats/binlog/query-status.ts';
import { wireText } from '../cluster-connection.ts';
import type { Definers } from '../core/accounts.ts';
import { adaptDefinition } from '../core/adapt-definition.ts';
import type { AdaptedDefinition } from '../core/table-definition.ts';
import type { FollowedDdl } from './classify-statement.ts';
import { readerOf } from './session-sql.ts';

// Edits a followed statement so that it has the effect that it had at the source. Pure.

export interface DdlOrigin {
  /** The status variables of its event. */
  readonly variables: Uint8Array;
  readonly sourceVersion: string;
  readonly definers: Definers;
}

const utf8mb4Default = 255;

export function adaptDdl(ddl: FollowedDdl, origin: DdlOrigin): AdaptedDefinition {
  const { sql, target } = ddl;
  if (!/^(?:create|alter)$/.test(sql.word(0))) return { refusal: null, notes: [] };
  if (target.kind === 'event') adaptEvent(ddl, origin);
  const isDefault =
    readerOf(origin.variables, StatusCode.utf8mb4Collation)?.u16() === utf8mb4Default;
  return adaptDefinition(sql, target, {
    ...origin,
    functions: new Set(),
    isCopy: true,
    isFollowing: true,
    ...(!isDefault && { utf8mb4Collation: 'utf8mb4_general_ci' }),
  });
}

/** A new event must not run on both sides, and ALTER EVENT makes its caller the definer. */
function adaptEvent({ sql, target }: FollowedDdl, { variables, definers }: DdlOrigin): void {
  if (sql.word(0) === 'create') {
    const at = sql.find(sql.rest(target.afterName), 'enable', 'disable', 'comment', 'do');
    if (/^(?:comment|do)$/.test(sql.word(at))) sql.replace(at, ` DISABLE ${sql.written(at)}`);
    return;
  }
  const invoker = target.kindAt === 1 ? readerOf(variables, StatusCode.invoker) : null;
  if (invoker === null) return;
  const account = [invoker.bytes(invoker.u8()), invoker.bytes(invoker.u8())];
  if (definers.has(account.map(fromUtf8).join('@')))
    sql.replace(1, `DEFINER = ${account.map(wireText).map(quoteName).join('@')} EVENT`);
}
