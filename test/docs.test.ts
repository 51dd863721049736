import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { FatalReason } from '../base/fatal.ts';
import { logEvents } from '../base/log-events.ts';
import { modelNames } from '../cli/check-history/models/registry.ts';
import { parseNodeConfig } from '../node/config/config.ts';
import { codeBlock, codeBlocks } from './support/code-block.ts';
import { logEventsPage } from './support/log-events-page.ts';
import { isBroken, linksOf } from './support/page-links.ts';
import { productFolders, sourceFiles } from './support/source-files.ts';

// The pages say what the code does: each name that a reader may look up has its place, and each
// link leads somewhere.

const root = new URL('../', import.meta.url).pathname;
const pages = globSync('**/*.md', {
  cwd: root,
  exclude: ['**/node_modules', 'dist', 'coverage', 'data', 'bench/work'],
});
/** All our codes begin with the name of what they are about. */
const codePattern =
  /'((?:PROXY|RAFT|LOG_STORE|MYSQL|ADMIN|BACKUP|BENCH|RESTORE|DATA|CONFIG|DISK|BINLOG|CHANGES|PORT|SNAPSHOT|START|STOP|HISTORY|HOST|INVITATION)_[A-Z_]+)'/g;

test('docs/reference/errors.md has a row for every code that an operator or an application can meet', () => {
  const source = textOf(productFolders.flatMap(sourceFiles));
  // BACKUP_ADMIN is a privilege of MySQL.
  const codes = namesOf(source, codePattern).filter((name) => name !== 'BACKUP_ADMIN');
  const listed = tableRows('docs/reference/errors.md').flatMap(([first = '', second = '']) =>
    namesOf(/^\d+$/.test(first) ? second : first, /`([A-Z_]+)`/g),
  );
  expect(codes.length).toBeGreaterThan(50);
  expect(codes.filter((code) => !listed.includes(code))).toEqual([]);
  expect(listed.filter((code) => !source.includes(code))).toEqual([]);
});

test('docs/reference/errors.md has the exit status of each reason to end', () => {
  const rows = tableRows('docs/reference/errors.md').filter(
    ([status = '']) => Number(status) >= 10,
  );
  expect(Object.fromEntries(rows.map(([status, code]) => [code, Number(status)]))).toEqual(
    Object.fromEntries(
      Object.entries(FatalReason).map(([code, status]) => [`\`${code}\``, status]),
    ),
  );
});

test('docs/reference/configuration.md has a whole node.yaml, and every field with its default', () => {
  const example = codeBlock('reference/configuration.md', 'clusterId');
  const given: { readonly members: readonly object[] } = parseYaml(example);
  expect(parseNodeConfig(given)).toMatchObject(given);
  const accounts = { clusterSecretFile: 'cluster.secret' };
  const config = fieldsOf(parseNodeConfig({ ...given, accounts }));
  const listed = tableRows('docs/reference/configuration.md')
    .filter(([field = '']) => /^`[a-z]/.test(field))
    .flatMap(([field = '', standard = '', meaning = '']) => {
      const names = namesOf(field, /`([\w.]+)(?:\[\])?`/g);
      return names.map((name, at) => ({ name, standard: standard.split(', ')[at], meaning }));
    });
  expect(listed.map(({ name }) => name).sort()).toEqual([...config.keys()].sort());
  for (const { name, standard } of listed.filter((row) => /^\d+$/.test(row.standard ?? ''))) {
    expect(`${name}: ${standard}`).toBe(`${name}: ${config.get(name)}`);
  }
  const members = listed.find(({ name }) => name === 'members')?.meaning ?? '';
  expect(Object.keys(given.members[0] ?? {}).filter((name) => !members.includes(name))).toEqual([]);
});

test('the manual names every command, on a page that has all of its options', () => {
  const manual = pages.filter((page) => page.startsWith('docs/')).map(read);
  const commands = sourceFiles('cli').flatMap((file) =>
    read(file)
      .split(/\.command\('/)
      .slice(1),
  );
  const undocumented = commands
    .map((text) => {
      const name = text.slice(0, text.indexOf("'"));
      const command = `binraft ${['verify', 'list', 'log', 'forget'].includes(name) ? `backup ${name}` : name}`;
      return [command, ...namesOf(text, /'(--[a-z-]+)/g)];
    })
    .filter((words) => !manual.some((page) => words.every((word) => page.includes(word))));
  expect(commands.length).toBeGreaterThan(5);
  expect(undocumented).toEqual([]);
});

test('docs/reference/check-history.md has every model', () => {
  const listed = tableRows('docs/reference/check-history.md').map(([name = '']) => name);
  expect(modelNames.filter((name) => !listed.includes(`\`${name}\``))).toEqual([]);
});

test('docs/reference/admin-port.md has every route and every metric, and none that is gone', () => {
  const page = read('docs/reference/admin-port.md');
  const source = textOf(['node/admin', 'node/cluster'].flatMap(sourceFiles));
  const routes = namesOf(source, /'(\/[a-z-]+(?:\/[a-z-]+)?)'/g);
  const metrics = namesOf(source, /'(binraft_[a-z_]+)'/g);
  expect(namesOf(page, /`(?:GET|POST) (\/[a-z/-]+)`/g).sort()).toEqual(routes.sort());
  expect(namesOf(page, /`(binraft_[a-z_]+)`/g).sort()).toEqual(metrics.sort());
  expect(routes.length).toBeGreaterThan(10);
  expect(metrics.length).toBeGreaterThan(15);
});

test('every page of docs/ is linked from the README or from the index of the manual', () => {
  const linked = ['README.md', 'docs/README.md'].flatMap((index) =>
    namesOf(read(index), /\]\(([^)#]+)/g).map((target) => join(dirname(index), target)),
  );
  expect(pages.filter((page) => page.startsWith('docs/') && !linked.includes(page))).toEqual([]);
});

test("the manual turns off ProxySQL's retries before it has a server, and no rule repeats a write", () => {
  const setting = 'mysql-query_retries_on_failure = 0';
  const statements = codeBlocks('operating/proxysql.md').join('\n');
  const steps = [
    `SET ${setting};`,
    "SET mysql-enforce_autocommit_on_reads = 'true';",
    'LOAD MYSQL VARIABLES TO RUNTIME; SAVE MYSQL VARIABLES TO DISK;',
    'INSERT INTO mysql_servers',
  ];
  expect(namesOf(statements, new RegExp(`(${steps.join('|')})`, 'g'))).toEqual(steps);
  expect(statements.match(/query_retries_on_failure/g)).toHaveLength(1);
  // The host group and the `retries` of each rule that has them, and the ports of that group.
  const repeating = namesOf(statements, /', (\d+), [1-9]\d*, 1\)/g);
  const ports = repeating.flatMap((group) =>
    namesOf(statements, new RegExp(`\\(${group}, '[\\d.]+', (\\d+),`, 'g')),
  );
  expect(ports).toEqual(['7102']);
  expect(read('docs/developing/high-availability.md')).toContain(setting);
});

test('the figures of the README are those of the pages that it cites', () => {
  const [, section = ''] = read('README.md').split(/^## Figures$/m);
  const table = section.slice(0, section.search(/^## /m));
  const [loginRow = '', loginRatio = 'none'] =
    /^\| a new connection .* \| (.+) \|$/m.exec(table) ?? [];
  const figures = namesOf(table.replace(loginRow, ''), /(?<![\w.])([\d.]+(?:\/s| ms)|\d+\.\d+)/g);
  const page = read('docs/performance.md');
  expect(figures.length).toBeGreaterThan(5);
  expect(figures.filter((figure) => !page.includes(figure))).toEqual([]);
  expect(read('bench/results/README.md')).toContain(`/s; ${loginRatio} |`);
});

test('docs/reference/log-events.md is current (regenerate it: vitest run test/docs.test.ts -u)', async () => {
  await expect(logEventsPage()).toMatchFileSnapshot('../docs/reference/log-events.md');
});

test('every event in the table of log events is logged somewhere', () => {
  const files = productFolders.flatMap(sourceFiles);
  const source = textOf(files.filter((file) => file !== 'base/log-events.ts'));
  const events = Object.values(logEvents).flatMap(Object.keys);
  expect(events.filter((event) => !source.includes(`'${event}'`))).toEqual([]);
});

test('every link leads to a file that exists, and to a heading in it', () => {
  const links = pages.flatMap((page) => linksOf(root + page));
  expect(links.length).toBeGreaterThan(100);
  expect(links.filter(isBroken)).toEqual([]);
});

test('the pages of the package link only to files of the package', () => {
  const { files }: { readonly files: readonly string[] } = JSON.parse(read('package.json'));
  const patterns = files.filter((file) => file !== 'dist').flatMap((file) => [file, `${file}/**`]);
  const shipped = globSync(patterns, { cwd: root, exclude: ['node_modules'] });
  const links = pages
    .filter((page) => shipped.includes(page))
    .flatMap((page) => linksOf(root + page));
  expect(links.length).toBeGreaterThan(100);
  expect(links.filter(({ file }) => !shipped.includes(relative(root, file)))).toEqual([]);
});

test('every page that code names, and every file that a page names, exists', () => {
  const named = [...productFolders, 'bench', 'test'].flatMap(sourceFiles).concat(pages);
  const gone = named.flatMap((path) => {
    const kinds = path.endsWith('.md') ? '(?:md|ts)' : 'md';
    const pattern = new RegExp(`(?<![\\w./-])((?:[a-z][\\w-]*/)+[\\w.-]+\\.${kinds})\\b`, 'g');
    return namesOf(read(path), pattern)
      .filter((file) => existsSync(root + file.split('/')[0]))
      .filter((file) => !['', dirname(path), 'test'].some((at) => existsSync(join(root, at, file))))
      .map((file) => `${path}: ${file}`);
  });
  expect(gone).toEqual([]);
});

test('every folder says in a DESIGN.md what it is for', () => {
  const folders = [...productFolders, 'bench', 'release', 'test'];
  expect(folders.filter((folder) => !existsSync(`${root}${folder}/DESIGN.md`))).toEqual([]);
});

function read(path: string): string {
  return readFileSync(root + path, 'utf8');
}

/** What the group of `pattern` holds, each once. */
function namesOf(text: string, pattern: RegExp): string[] {
  return [...new Set([...text.matchAll(pattern)].map(([, name = '']) => name))];
}

function textOf(paths: readonly string[]): string {
  return paths.map(read).join('\n');
}

/** The cells of every row of every table, `\|` within a cell left alone. */
function tableRows(page: string): string[][] {
  return read(page)
    .split('\n')
    .filter((line) => line.startsWith('|'))
    .map((line) =>
      line
        .split(/(?<!\\)\|/)
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
}

/** Each leaf by its dotted path; a list and an empty record are leaves. */
function fieldsOf(config: object, prefix = ''): Map<string, unknown> {
  const fields = Object.entries(config).flatMap(([name, value]): [string, unknown][] => {
    const path = `${prefix}${name}`;
    const isRecord = typeof value === 'object' && value !== null && !Array.isArray(value);
    return isRecord && Object.keys(value).length > 0
      ? [...fieldsOf(value, `${path}.`)]
      : [[path, value]];
  });
  return new Map(fields);
}
