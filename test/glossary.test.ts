import { globSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const root = new URL('../', import.meta.url).pathname;
const product =
  '{admin,base,cli,cluster,checker,log-store,mysql-bridge,node,proxy,raft,tools}/**/*.ts';

test('each name in docs/internals/code-terms.md is a name in the code', () => {
  const known = new Set(globSync(product, { cwd: root }).flatMap(namesIn));
  const page = readFileSync(`${root}docs/internals/code-terms.md`, 'utf8');
  const cells = [...page.matchAll(/^\|[^|]*\|([^|]*)\|/gm)].map(([, cell = '']) => cell);
  const named = cells.flatMap((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, name]) => name));

  expect(named.length).toBeGreaterThan(50);
  expect(named.filter((name = '') => !known.has(name))).toEqual([]);
});

/** What a file declares (types, functions, constants, members), and its string literals. */
function namesIn(path: string): string[] {
  const code = readFileSync(root + path, 'utf8').replaceAll(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
  const declared = code.matchAll(/\b(?:class|interface|type|function|const|get) (\w+)/g);
  const members = code.matchAll(/\b(\w+)(?:\?|<[^>]*>)?[:(]/g);
  const literals = code.matchAll(/'([\w-]+)'/g);
  return [...declared, ...members, ...literals].map(([, name = '']) => name);
}
