import { EventType } from '../../formats/binlog/event-types.ts';
import { isUnique } from './applied-table.ts';
import { maySplitUpdate } from './delete-by-sql.ts';
import type { RowsHead } from './fed-table.ts';

// In a keyless table, older appliers silently update the first row that has the CRC-32 of the
// logged one (MySQL bug 101828). Their deletes compare the values too.

const fixedInVersion = 90300;
/** Rows that are inserted again change their place in a scan, so small updates stay updates. */
const bulkRowsMin = 101;

/** Whether an update should insert its new rows and then delete the old ones. */
export function risksCollision(head: RowsHead, rowCount: number, applierVersion: number): boolean {
  const { definition } = head.table;
  if (applierVersion >= fixedInVersion || head.type !== EventType.updateRows) return false;
  // With a unique index, the applier looks at hardly any other rows.
  if (definition?.key.length !== 0 || definition.indexes.some(isUnique)) return false;
  // A stored CRC32() cancels its argument out of the CRC-32 of the row.
  const hasChecksum = definition.columns.some(
    ({ generated }) => generated?.isStored && generated.expression.includes('crc32('),
  );
  return (rowCount >= bulkRowsMin || hasChecksum) && maySplitUpdate(head);
}
