import { nameOf } from '../../formats/sql/table-sql.ts';
import type { NotCompared } from './check-report.ts';
import type { CompareRequest } from './compare-protocol.ts';
import type { ComparedViews } from './compared-views.ts';
import {
  type ComparedName,
  compareNames,
  type DefinedName,
  nameKey,
} from './core/compared-name.ts';
import { isWanted, type WantedName } from './core/wanted-names.ts';

/** Lists the objects of all nodes in order, and the wanted names that no node has. */
export async function listNames(
  views: ComparedViews,
  wanted: readonly WantedName[],
  request: Pick<CompareRequest<'objects'>['with'], 'mentions' | 'updatesInventory'> = {},
): Promise<{ readonly names: readonly ComparedName[]; readonly unknown: readonly NotCompared[] }> {
  const answers = await views.withRetries(() =>
    views.askAll('objects', {
      ...request,
      wanted,
      isListOnly: true,
      hasLibraries: views.hasLibraries,
    }),
  );
  const found = new Map<string, ComparedName>();
  const accounts = new Map<string, DefinedName>();
  for (const object of answers.flatMap(({ answer }) => answer.objects)) {
    const { kind, schema, name, user } = object;
    if (kind === 'account') {
      if (user === undefined || !accounts.has(name)) accounts.set(name, { schema, name, user });
      continue;
    }
    const key = nameKey({ schema, name });
    const known = found.get(key);
    const most = (field: 'rows' | 'bytes' | 'indexes' | 'writtenMs'): number =>
      Math.max(known?.[field] ?? 0, object[field] ?? 0);
    const estimate = { rows: most('rows'), bytes: most('bytes'), indexes: most('indexes') };
    found.set(key, { schema, name, ...estimate, writtenMs: most('writtenMs') });
  }
  const allAccounts = { schema: '', name: '', rows: 0, writtenMs: 0 };
  if (accounts.size > 0)
    found.set(nameKey(allAccounts), { ...allAccounts, accounts: [...accounts.values()] });
  const names = [...found.values()].sort(compareNames);
  const unknown = wanted
    .filter((one) => !names.some((name) => isWanted([one], name)))
    .map(({ schema, name }) => ({
      name: nameOf({ schema, name: name ?? '' }),
      node: null,
      reason: 'there is no such schema or table',
    }));
  return { names, unknown };
}
