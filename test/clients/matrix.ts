import { type Cell, renderTable } from '../../cli/text/table.ts';
import type { Answer } from './checks.ts';
import { type KnownDifference, knownDifferences } from './known-differences.ts';

/** The answers of each check. If a client cannot log in, the other checks are skipped. */
export type Answers = Readonly<Record<string, readonly Answer[]>>;

export interface TriedClient {
  readonly name: string;
  readonly version: string;
  readonly plain: Answers;
  readonly cluster: Answers;
}

/** An answer that only one of the two sides gave. */
interface Difference {
  readonly client: string;
  readonly check: string;
  readonly statement: string;
  readonly plain: string;
  readonly cluster: string;
  readonly known: KnownDifference | null;
}

const signs = { works: '✓', fails: '–', differs: '✗', known: '(✓)' } as const;
const textLengthMax = 300;
const textBefore = 100;

export function differencesOf(
  client: TriedClient,
  known: readonly KnownDifference[] = knownDifferences,
): readonly Difference[] {
  return checksOf([client]).flatMap((check) => {
    const { [check]: plain } = client.plain;
    const { [check]: cluster } = client.cluster;
    if (plain === undefined || cluster === undefined) return [];
    return Array.from({ length: Math.max(plain.length, cluster.length) }, (_, at) => {
      const statement = (plain[at] ?? cluster[at])?.statement ?? '';
      const texts = { plain: plain[at]?.text ?? '', cluster: cluster[at]?.text ?? '' };
      const reason = known.find(
        (one) =>
          one.check === check && one.plain.test(texts.plain) && one.cluster.test(texts.cluster),
      );
      return { client: client.name, check, statement, ...texts, known: reason ?? null };
    }).filter((one) => comparable(one.plain) !== comparable(one.cluster));
  });
}

/** The checks in the order in which they ran. */
function checksOf(clients: readonly TriedClient[]): readonly string[] {
  return [...new Set(clients.flatMap(({ plain }) => Object.keys(plain)))];
}

/** Renders a row for each client and a column for each check, followed by remarks. */
export function renderMatrix(
  clients: readonly TriedClient[],
  options: { readonly colours: boolean; readonly known?: readonly KnownDifference[] },
): string {
  const known = options.known ?? knownDifferences;
  const checks = checksOf(clients);
  const rows = clients.map((client) => [
    client.name,
    client.version,
    ...checks.map((check) => signOf(client, check, known)),
  ]);
  const table = renderTable(['client', 'version', ...checks], rows, options);
  const legend = [
    `${signs.works} works as with a plain server`,
    `${signs.known} differs on purpose`,
    `${signs.fails} fails with a plain server, too`,
    `${signs.differs} differs`,
  ].join('   ');
  const remarks = clients.flatMap((client) => remarksOn(client, known));
  return [table, '', legend, ...reasonsOf(clients, known), ...remarks].join('\n');
}

/** Removes session-specific values and repeated lines. */
function comparable(text: string): string {
  const lines = text
    .replaceAll(/\bconn[:=]-?\d+|\bport=\d+|\d{4}[-/]\d\d[-/]\d\d \d\d:\d\d:\d\d/g, '…')
    .split('\n');
  return lines.filter((line, at) => line !== lines[at - 1]).join('\n');
}

function signOf(client: TriedClient, check: string, known: readonly KnownDifference[]): Cell {
  const differences = differencesOf(client, known).filter((one) => one.check === check);
  if (differences.some((one) => one.known === null)) return { text: signs.differs, style: 'red' };
  if (differences.length > 0) return signs.known;
  const { [check]: answers } = client.plain;
  if (answers === undefined || client.cluster[check] === undefined) return '';
  return answers.every(({ isRight }) => isRight)
    ? { text: signs.works, style: 'green' }
    : { text: signs.fails, style: 'yellow' };
}

/** Describes the differences, and the failures on both sides, once for each check. */
function remarksOn(client: TriedClient, known: readonly KnownDifference[]): string[] {
  const differences = differencesOf(client, known)
    .filter((one) => one.known === null)
    .map((one) =>
      [
        '',
        `${client.name}, ${one.check}: ${one.statement}`,
        `  plain server: ${excerpt(one.plain, firstDifference(one))}`,
        `  cluster:      ${excerpt(one.cluster, firstDifference(one))}`,
      ].join('\n'),
    );
  const failures = checksOf([client]).flatMap((check) => {
    const failed = client.plain[check]?.find(({ isRight }) => !isRight);
    if (failed === undefined) return [];
    return [`\n${client.name}, ${check}: ${failed.statement}\n  ${excerpt(failed.text, 0)}`];
  });
  return [...differences, ...failures];
}

function reasonsOf(clients: readonly TriedClient[], known: readonly KnownDifference[]): string[] {
  const reasons = clients
    .flatMap((client) => differencesOf(client, known))
    .flatMap((one) =>
      one.known === null ? [] : [`${signs.known} ${one.check}: ${one.known.reason}`],
    );
  return [...new Set(reasons)];
}

function firstDifference({ plain, cluster }: Difference): number {
  let at = 0;
  while (at < plain.length && plain[at] === cluster[at]) at += 1;
  return at;
}

/** Returns the text at `offset`, with some context before it. */
function excerpt(text: string, offset: number): string {
  const start = offset < textLengthMax ? 0 : offset - textBefore;
  const line = text.slice(start, start + textLengthMax).replaceAll('\n', ' / ');
  return `${start > 0 ? '…' : ''}${line}${text.length > start + textLengthMax ? '…' : ''}`;
}
