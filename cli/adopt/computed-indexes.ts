import { quoteName } from '../../base/quote-name.ts';
import { isTableSql, type TableName } from '../../mysql-bridge/formats/sql/table-sql.ts';
import type { FindingList } from '../import/core/findings.ts';
import type { RunSql } from '../import/move/sql.ts';
import {
  type BothValues,
  type Computation,
  type DifferingSetting,
  differingSettings,
} from './computing-settings.ts';

// InnoDB stores the values of an index on an expression or a virtual column, and computes them
// again to find an entry. Under other settings it misses entries, and returns wrong rows.

interface TableColumn {
  readonly name: string;
  readonly type: string;
  readonly expression: string;
  readonly isVirtual: boolean;
}

const tablesSql = `SELECT table_schema AS owner, table_name AS name FROM information_schema.columns
  WHERE generation_expression <> '' UNION
  SELECT table_schema, table_name FROM information_schema.statistics WHERE expression IS NOT NULL`;

/** Refuses the indexes that the cluster would compute differently. Reads only the dictionary. */
export async function checkComputedIndexes(
  run: RunSql,
  settings: BothValues,
  findings: FindingList,
): Promise<void> {
  for (const { owner, name } of await run(tablesSql)) {
    const table = { schema: String(owner), name: String(name) };
    const columns = await readColumns(run, table);
    for (const [label, computation] of await keysOf(run, table, columns))
      for (const setting of differingSettings(computation, settings))
        findings.refuse(`${label} of ${owner}.${name}`, objectionTo(setting));
    for (const column of columns.filter(({ expression, isVirtual }) => expression && !isVirtual)) {
      const differing = differingSettings(computationOf(column, columns), settings);
      // The cluster takes the source's value, unless it was given another.
      const given = differing.filter(({ option }) => settings.cluster.has(option));
      for (const { option } of given.filter(({ source }) => source !== undefined))
        findings.note(
          `column ${owner}.${name}.${column.name}`,
          `keeps the values that the source has computed with its ${option}; an UPDATE computes them with the cluster's`,
        );
    }
  }
}

function objectionTo({ option, source, cluster }: DifferingSetting): string {
  const dropIt = 'at the source, drop it or use a STORED column';
  const depends = `its entries depend on ${option}`;
  if (source === undefined)
    return `${depends}; give the source's value with --mysql-option ${option}=VALUE, or ${dropIt}`;
  // A new server has no time zone tables, so only an offset can be an option.
  const isSettable = option !== 'default_time_zone' || /^[+-]/.test(source);
  const giveIt = isSettable ? `give --mysql-option ${option}=${source}, or ` : '';
  return `${depends}, which is "${source}" at the source and "${cluster}" in the cluster; ${giveIt}${dropIt}`;
}

async function readColumns(run: RunSql, table: TableName): Promise<readonly TableColumn[]> {
  const rows = await run(`SELECT column_name AS name, data_type AS type, extra AS extra,
    generation_expression AS expression FROM information_schema.columns WHERE ${isTableSql(table)}`);
  return rows.map(({ name, type, extra, expression }) => ({
    name: String(name),
    type: String(type),
    expression: String(expression ?? ''),
    isVirtual: String(extra).includes('VIRTUAL'),
  }));
}

/** What the table computes to find the place of a row, by labels such as `index by_day`. */
async function keysOf(
  run: RunSql,
  table: TableName,
  columns: readonly TableColumn[],
): Promise<readonly (readonly [string, Computation])[]> {
  const parts = await run(`SELECT index_name AS name, column_name AS field, expression AS expression
    FROM information_schema.statistics WHERE ${isTableSql(table)}`);
  const [partitioning] =
    await run(`SELECT CONCAT_WS(' ', partition_expression, subpartition_expression) AS expression
    FROM information_schema.partitions WHERE ${isTableSql(table)} LIMIT 1`);
  const virtual = columns.filter(({ isVirtual }) => isVirtual);
  return [
    ...parts.flatMap(({ name, field, expression }) =>
      (expression === null
        ? virtual.filter((column) => column.name === field)
        : [{ expression: String(expression), type: '' }]
      ).map((part) => [`index ${name}`, computationOf(part, columns)] as const),
    ),
    ...usedBy(String(partitioning?.['expression']), virtual).map(
      (column) => ['the partitioning', computationOf(column, columns)] as const,
    ),
  ];
}

/** This includes the virtual columns that the expression uses. */
function computationOf(
  { expression, type }: Pick<TableColumn, 'expression' | 'type'>,
  columns: readonly TableColumn[],
): Computation {
  const used = usedBy(expression, columns);
  const others = columns.filter((column) => column.expression !== expression);
  const inner = used.filter(({ isVirtual }) => isVirtual).map((one) => computationOf(one, others));
  return {
    text: [expression, ...inner.map(({ text }) => text)].join(' '),
    operands: [...used.map((one) => one.type), ...inner.flatMap(({ operands }) => operands)],
    result: type,
  };
}

/** The dictionary has an expression with one character for each byte. */
function usedBy(expression: string, columns: readonly TableColumn[]): readonly TableColumn[] {
  const texts = [expression, Buffer.from(expression, 'latin1').toString()];
  return columns.filter(({ name }) =>
    texts.some((text) => text.toLowerCase().includes(quoteName(name).toLowerCase())),
  );
}
