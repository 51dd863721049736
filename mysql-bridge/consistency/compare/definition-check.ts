import { nameOf, type TableName } from '../../formats/sql/table-sql.ts';
import type { CheckDifference, NotCompared } from './check-report.ts';
import { type ObjectDigest, objectKey, type Rewritten } from './compare-protocol.ts';
import type { ComparedViews, NodeAnswer } from './compared-views.ts';
import type { CheckVerdict } from './core/judge.ts';
import { matchDefinitions } from './core/match-definitions.ts';
import { noMentions } from './core/mentions.ts';

/**
 * Definitions are read as they are now, each a little later than the others: what changes meanwhile
 * looks odd, once.
 */
const looksMax = 6;

/** A table that is defined alike on all nodes, so that its rows can be compared. */
export interface AlikeTable extends TableName {
  readonly rows: number;
  readonly rewritten: Rewritten;
}

export interface DefinitionFindings {
  readonly differences: readonly CheckDifference[];
  readonly notCompared: readonly NotCompared[];
  readonly tables: readonly AlikeTable[];
}

interface OddDefinition {
  readonly object: ObjectDigest;
  readonly verdict: CheckVerdict;
  /** What each node has. */
  readonly texts: string;
  readonly doubt: string | null;
  readonly seenAt: readonly number[];
}

/**
 * A difference counts when it is the same behind a later place of the log, which all nodes have
 * come to by then.
 */
export async function compareDefinitions(options: {
  readonly views: ComparedViews;
  /** See `ComparedName`. */
  readonly names: readonly TableName[];
  /** Tables count as rewritten unless their servers know that they were not, after this index. */
  readonly statementsAfter?: number | undefined;
  readonly signal: AbortSignal;
}): Promise<DefinitionFindings> {
  const { views, signal } = options;
  let earlier: ReadonlyMap<string, OddDefinition> = new Map();
  for (let look = 1; ; look += 1) {
    signal.throwIfAborted();
    const answers = await views.persist(() => readAll(views, options));
    const objects = allObjects(answers);
    const odd = oddOnes(answers, objects, views);
    const confirmed = new Map(
      [...odd].flatMap(([id, one]) => {
        const before = earlier.get(id);
        const isSame = before?.texts === one.texts;
        return isSame ? [[id, { ...one, seenAt: [...before.seenAt, ...one.seenAt] }]] : [];
      }),
    );
    if (confirmed.size === odd.size || look === looksMax) {
      return findings({ answers, objects, odd, confirmed });
    }
    earlier = odd;
    await views.renew();
  }
}

type Answers = readonly NodeAnswer<'objects'>[];

async function readAll(
  views: ComparedViews,
  { names, statementsAfter }: Parameters<typeof compareDefinitions>[0],
): Promise<Answers> {
  const wanted = names.flatMap(({ schema, name }) => (schema === '' ? [] : { schema, name }));
  const mentions = { ...noMentions, hasAccounts: true };
  const parts = [
    ...(wanted.length > 0 ? await views.askAll('objects', { wanted, statementsAfter }) : []),
    ...(wanted.length < names.length
      ? await views.askAll('objects', { wanted: [], mentions })
      : []),
  ];
  return [...Map.groupBy(parts, ({ node }) => node)].map(([node, own]) => ({
    node,
    answer: { objects: own.flatMap(({ answer }) => answer.objects) },
  }));
}

function allObjects(answers: Answers): ReadonlyMap<string, ObjectDigest> {
  const all = answers.flatMap(({ answer }) => answer.objects);
  return new Map(all.map((object) => [objectKey(object), object]));
}

function oddOnes(
  answers: Answers,
  objects: ReadonlyMap<string, ObjectDigest>,
  views: ComparedViews,
): ReadonlyMap<string, OddDefinition> {
  const known = answers.map(({ node, answer }) => ({
    node,
    digests: new Map(answer.objects.map((object) => [objectKey(object), object])),
  }));
  const odd = new Map<string, OddDefinition>();
  for (const [id, object] of objects) {
    const { texts, doubt } = matchDefinitions(known.map(({ digests }) => digests.get(id)));
    const each = known.map(({ node }, at) => ({ node, text: texts[at] ?? '' }));
    const verdict = views.judge(each);
    if (verdict.kind === 'equal' && each[0]?.text !== 'unread') continue;
    odd.set(id, { object, verdict, doubt, texts: JSON.stringify(each), seenAt: [views.index] });
  }
  return odd;
}

function findings(facts: {
  readonly answers: Answers;
  readonly objects: ReadonlyMap<string, ObjectDigest>;
  readonly odd: ReadonlyMap<string, OddDefinition>;
  readonly confirmed: ReadonlyMap<string, OddDefinition>;
}): DefinitionFindings {
  const { answers, objects, odd, confirmed } = facts;
  const differences: CheckDifference[] = [];
  const notCompared: NotCompared[] = [];
  for (const [id, { object, verdict, texts, doubt, seenAt }] of odd) {
    const name = nameOf(object);
    if (texts.includes('"unread"')) {
      const reason = reasonOf(answers, id) ?? 'its definition could not be read';
      notCompared.push({ name, node: null, reason });
    } else if (!confirmed.has(id) || verdict.kind === 'equal') {
      const reason = 'its definition changed each time it was looked at';
      notCompared.push({ name, node: null, reason });
    } else if (doubt !== null) {
      notCompared.push({ name, node: null, reason: doubt });
    } else {
      const places = confirmed.get(id)?.seenAt ?? seenAt;
      const what = 'definition';
      differences.push({
        kind: object.kind,
        name,
        ...(object.kind === 'table' && { table: { schema: object.schema, name: object.name } }),
        what,
        keys: null,
        verdict: verdict.kind,
        odd: verdict.odd,
        seenAt: places,
      });
    }
  }
  const each = Map.groupBy(
    answers.flatMap(({ answer }) => answer.objects),
    objectKey,
  );
  const tables = [...objects]
    .filter(([id, { kind }]) => kind === 'table' && !odd.has(id))
    .map(([id, { schema, name, rows = 0 }]) => {
      return { schema, name, rows, rewritten: rewrittenOnAny(each.get(id) ?? []) };
    });
  return { differences, notCompared, tables };
}

/** A server that has just started does not know, and then the others decide. */
function rewrittenOnAny(table: readonly ObjectDigest[]): Rewritten {
  const known = table.flatMap(({ rewritten }) => (rewritten === undefined ? [] : [rewritten]));
  return known.length === 0 || known.includes('all') ? 'all' : [...new Set(known.flat())];
}

function reasonOf(answers: Answers, id: string): string | undefined {
  return answers
    .flatMap(({ answer }) => answer.objects)
    .find((object) => object.digest === null && objectKey(object) === id)?.reason;
}
