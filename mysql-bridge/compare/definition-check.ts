import type { CheckDifference, NotCompared } from './check-report.ts';
import { type ObjectDigest, objectKey } from './compare-protocol.ts';
import type { ComparedViews, NodeAnswer } from './compared-views.ts';
import type { CheckVerdict } from './core/judge.ts';
import { matchDefinitions } from './core/match-definitions.ts';
import type { Mentions } from './core/mentions.ts';
import type { TableName } from './core/table-sql.ts';
import { isWanted, type WantedName } from './core/wanted-names.ts';

/**
 * Definitions are read as they are now, each a little later than the others: what changes meanwhile
 * looks odd, once.
 */
const looksMax = 6;

export interface DefinitionFindings {
  readonly differences: readonly CheckDifference[];
  readonly notCompared: readonly NotCompared[];
  /** Defined alike on all nodes: their rows can be compared. */
  readonly tables: readonly (TableName & { readonly rows: number })[];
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
  readonly wanted: readonly WantedName[];
  /** Only the objects that these words name; absent: all that are wanted. */
  readonly mentions?: Mentions | undefined;
  readonly signal: AbortSignal;
}): Promise<DefinitionFindings> {
  const { views, wanted, mentions, signal } = options;
  let earlier: ReadonlyMap<string, OddDefinition> = new Map();
  for (let look = 1; ; look += 1) {
    signal.throwIfAborted();
    const answers = await views.askAll('objects', { wanted, mentions });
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
      return findings({ answers, objects, odd, confirmed, wanted, primary: views.primary });
    }
    earlier = odd;
    await views.renew();
  }
}

type Answers = readonly NodeAnswer<'objects'>[];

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
  readonly wanted: readonly WantedName[];
  readonly primary: string;
}): DefinitionFindings {
  const { answers, objects, odd, confirmed, wanted } = facts;
  const differences: CheckDifference[] = [];
  const notCompared: NotCompared[] = [];
  for (const [id, { object, verdict, texts, doubt, seenAt }] of odd) {
    const name = fullName(object);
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
        what,
        keys: null,
        verdict: verdict.kind,
        odd: verdict.odd,
        seenAt: places,
      });
    }
  }
  for (const one of wanted) {
    if ([...objects.values()].some((object) => isWanted([one], object))) continue;
    const name = fullName({ schema: one.schema, name: one.name ?? '' });
    notCompared.push({ name, node: null, reason: 'there is no such schema or table' });
  }
  const tables = [...objects]
    .filter(([id, { kind }]) => kind === 'table' && !odd.has(id))
    .map(([, { schema, name, rows }]) => ({ schema, name, rows: rows ?? 0 }));
  return { differences, notCompared, tables };
}

function reasonOf(answers: Answers, id: string): string | undefined {
  return answers
    .flatMap(({ answer }) => answer.objects)
    .find((object) => object.digest === null && objectKey(object) === id)?.reason;
}

function fullName({ schema, name }: TableName): string {
  return [schema, name].filter((part) => part !== '').join('.');
}
