import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';

// Checks that the files named in `docs/internals/hazards.md` and `docs/internals/mysql-facts.md`
// exist, and that every cited hazard is documented.

const root = new URL('../', import.meta.url).pathname;
const directories = '{base,bench,cli,log-store,mysql-bridge,node,proxy,raft,test}';
/** In the checkers of histories, T1 and T2 are transactions. */
const exclude = ['cli/check-history/**'];
const sources = globSync(`${directories}/**/*.ts`, { cwd: root, exclude });
const hazards = readFileSync(`${root}docs/internals/hazards.md`, 'utf8');

test.each(['docs/internals/hazards.md', 'docs/internals/mysql-facts.md'])(
  '%s names files that exist',
  (page) => {
    const text = readFileSync(root + page, 'utf8');
    const named = [...text.matchAll(/`(?:[\w-]+\/)*([\w.-]+\.ts)`/g)].map(([, name = '']) => name);
    const existing = new Set(sources.map((path) => basename(path)));
    expect(named.length).toBeGreaterThan(20);
    expect(named.filter((name) => !existing.has(name))).toEqual([]);
  },
);

test('every hazard that a comment or the name of a test cites is in docs/internals/hazards.md', () => {
  const rows = new Set([...hazards.matchAll(/^\| ([A-Z]\d+) \|/gm)].map(([, id]) => id));
  const cited = sources.flatMap((path) => {
    const text = readFileSync(root + path, 'utf8');
    const lists = text.matchAll(/(?:HAZARDS |\()([A-Z]\d+(?:, [A-Z]\d+)*)(?:\)'| |\))/g);
    return [...lists].flatMap(([, ids = '']) => ids.split(', ').map((id) => ({ path, id })));
  });
  expect(cited.length).toBeGreaterThan(300);
  expect(cited.filter(({ id }) => !rows.has(id))).toEqual([]);
});
