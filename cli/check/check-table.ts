import { counted } from '../../base/counted.ts';
import type {
  CheckDifference,
  CheckReport,
} from '../../mysql-bridge/consistency/compare/check-report.ts';
import { wrap } from '../text/status-text.ts';
import { type Cell, renderTable } from '../text/table.ts';

/** Above this number, equal tables are counted instead of listed. */
const equalShownMax = 50;

/** Renders a comparison: a table, each difference with its consequence, and the skipped objects. */
export function renderCheck(report: CheckReport, options: { readonly colours: boolean }): string {
  const { tables, differences, notCompared } = report;
  const isLong = tables.length > equalShownMax;
  const shown = isLong ? tables.filter(({ result }) => result !== 'equal') : tables;
  const rows = shown.map(({ name, rows: count, result }): Cell[] => [
    name,
    count.toLocaleString('en'),
    { text: result, style: result === 'equal' ? 'green' : 'red' },
  ]);
  const table = rows.length === 0 ? [] : [renderTable(['table', 'rows', ''], rows, options), ''];
  const lines = [
    summary(report),
    ...differences.flatMap(differenceLines),
    ...notCompared.map(({ name, node, reason }) => {
      const what = [name, node].filter((part) => part !== null).join(' on ');
      return `  not compared: ${what || 'anything'}: ${reason}`;
    }),
    ...repairLines(report).map((line) => `  ${line}`),
    ...report.rebuilds.map(({ node, refusal }) =>
      refusal === null
        ? `  ${node} rebuilds its server; its old data is kept in mysql/data.previous`
        : `  ${node} is not rebuilt: ${refusal}; manual repair is needed, see docs/operating/repair.md`,
    ),
  ];
  return [...table, ...lines.flatMap((line) => wrap(line, '    '))].join('\n');
}

/** Describes the repairs that needed no rebuild, and why a rebuild was needed elsewhere. */
export function repairLines({ repairs = [], rebuilds }: CheckReport): readonly string[] {
  return [
    ...repairs.map(({ node, tables, rows }) =>
      rows === 0
        ? `${node} is equal by now`
        : `${node} is repaired and equal: ${rowCount(rows)} of ${tables.join(', ')} replaced; its old rows are kept in replaced-rows.sql`,
    ),
    ...rebuilds.flatMap(({ node, copyReason }) =>
      copyReason === undefined ? [] : `${node} needs a copy of all data: ${copyReason}`,
    ),
  ];
}

function rowCount(rows: number): string {
  return rows === 1 ? '1 row' : `${rows.toLocaleString('en')} rows`;
}

function summary({ outcome, tables, nodes, logIndex }: CheckReport): string {
  const rows = tables.reduce((sum, table) => sum + table.rows, 0).toLocaleString('en');
  const count = `${counted(tables.length, 'table')} with ${rows} rows`;
  const where = nodes.length === 0 ? 'no node' : nodes.join(', ');
  const scope = `${count} on ${where}, up to log index ${logIndex}`;
  switch (outcome) {
    case 'equal':
      return `EQUAL: ${scope}`;
    case 'differ':
      return `NOT EQUAL: ${scope}`;
    default:
      return `NOT COMPARED, or not all of it: ${scope}`;
  }
}

const consequences: Readonly<Record<CheckDifference['verdict'], string>> = {
  'followers-odd': 'differs from the primary and from most nodes',
  'primary-odd':
    'the primary, differs from most nodes; choose the data to keep with `binraft repair`',
  undecided:
    'no majority of nodes has the same data; choose the data to keep with `binraft repair`',
};

function differenceLines(difference: CheckDifference): string[] {
  const { kind, name, what, index, keys, rows = [], odd, verdict } = difference;
  const consequence = index?.isPrimaryIntact
    ? 'the index misses rows that it finds on the primary'
    : consequences[verdict];
  return [
    `  ${kind} ${name}: other ${index ? `entries in the index ${index.name}` : what} on ${odd.join(', ')}`,
    ...(keys === null ? [] : [`    first at ${keys}`]),
    ...rows.map((row) => `    ${row}`),
    `    ${odd.join(', ')}: ${consequence}`,
  ];
}
