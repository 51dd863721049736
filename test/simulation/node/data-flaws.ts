import type { SimMysqlEffect } from '../mysql/effects.ts';

/** An applier creates a table with this prefix differently from the primary. */
export const divergingPrefix = 'diverging_';

/** Flaws in a server's data that only a comparison or a page check shows. Copies inherit them. */
export interface DataFlaws {
  /** One row of the table `bank` is lost, which no client touches. */
  readonly lacksRow: boolean;
  readonly isDamaged: boolean;
  /** The diverging tables that an applier has created. */
  readonly diverged: readonly string[];
}

export const noFlaws: DataFlaws = { lacksRow: false, isDamaged: false, diverged: [] };

export function flawsAfter(
  flaws: DataFlaws,
  { by, content }: Extract<SimMysqlEffect, { readonly kind: 'committed' }>,
): DataFlaws {
  const change = content.schemaChange;
  if (by !== 'applier' || change?.kind !== 'create-table') return flaws;
  if (!change.table.startsWith(divergingPrefix)) return flaws;
  return { ...flaws, diverged: [...new Set([...flaws.diverged, change.table])] };
}
