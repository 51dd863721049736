import type { NamedObject } from './compare-protocol.ts';
import type { ComparedViews } from './compared-views.ts';

// A view holds the rows of one log index, but not the definitions, and not which table has which
// name. So a difference counts only if no statement can have caused it while it was read.

export const keptChanging = 'statements kept changing it, or something that it can depend on';

/** Tests which of the objects a statement after this log index may have changed, on any node. */
export async function changedSince(
  views: ComparedViews,
  after: number,
  objects: readonly NamedObject[],
): Promise<(object: NamedObject) => boolean> {
  const answers = await views.askAll('changed', { after, objects });
  const idOf = ({ kind, name }: NamedObject): string => `${kind} ${name}`;
  const changed = new Set(answers.flatMap(({ answer }) => answer.objects.map(idOf)));
  return (object) => changed.has(idOf(object));
}
