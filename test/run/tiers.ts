import { basename } from 'node:path';
import { dueParts, type LastPasses } from './last-passes.ts';
import { longParts } from './long-parts.ts';
import type { Shard } from './options.ts';
import type { Stage } from './stage.ts';
import { fullTierFiles, longTierFiles, mainJobFile, oneServerFiles } from './test-files.ts';

/** What a subject or a shard selects: a whole stage, or the path of one test file. */
export type Part = Stage | string;

/** `test:full` also runs a few files on these, as docs/operating/requirements.md says. */
const olderMysqlSeries: readonly string[] = ['8.0', '8.4'];
const filesForOlderMysql: readonly string[] = [
  mainJobFile,
  'test/integration/replay-cascades.test.ts',
  'test/integration/replay-keyless.test.ts',
  'test/integration/shutdown-delay.test.ts',
  'test/integration/source-replica.test.ts',
  'test/integration/sql-lexer.test.ts',
];

/** Node's own loader. Through Vite's, every call of an imported function is slower. */
const nativeImports = ['--experimental.viteModuleRunner=false', '--experimental.nodeLoader=false'];

/** The parts of each tier, by the name of its npm script. */
export const tiers: Readonly<Record<'test' | 'test:full' | 'test:long', readonly Part[]>> = {
  test: [
    {
      name: 'check',
      command: { program: ['npm', 'run', '--silent', 'check'] },
      isPrerequisite: true,
    },
    {
      name: 'unit',
      command: { vitest: ['--project=unit', '--project=proof'] },
      isPrerequisite: true,
    },
    { name: 'simulation', command: { vitest: ['--project=simulation', ...nativeImports] } },
    { name: 'one-server', command: { vitest: oneServerFiles } },
    { name: 'main-job', command: { vitest: [mainJobFile] } },
  ],
  'test:full': [
    ...fullTierFiles(),
    ...filesForOlderMysql.flatMap((path) =>
      olderMysqlSeries.map((mysqlSeries) => ({
        name: `${basename(path, '.test.ts')}-mysql-${mysqlSeries}`,
        command: { vitest: [path] },
        mysqlSeries,
      })),
    ),
    {
      name: 'main-job-without-options',
      command: { vitest: [mainJobFile] },
      environment: { BINRAFT_TEST_OPTIONS: 'none' },
    },
  ],
  'test:long': [
    ...longTierFiles.map((path) => ({
      name: basename(path, '.test.ts'),
      command: { vitest: [path] },
    })),
    ...Object.entries(longParts).map(([name, program]) => ({ name, command: { program } })),
  ],
};

/** Every release runs these parts of `test:long`, whatever has changed. */
const longPartsOfGate: readonly string[] = [
  'seeds',
  'mutations',
  'exploration',
  'generated-sql',
  'installed',
  'host-packages',
  'production-page',
  'mysql-upgrade',
  'faults',
  'leader-kills',
  'power-cuts',
  'five-nodes',
  'outcomes',
  'following-backup',
  'bad-days',
  'soak',
  'speed',
];

/**
 * The release gate, `npm run test:gate`. `passes` are those of the last release, so that the gate
 * keeps its parts while it records new passes.
 */
export function gateAfter(passes: LastPasses): readonly Part[] {
  const long = tiers['test:long'];
  const others = long.map(nameOf).filter((name) => !longPartsOfGate.includes(name));
  return [
    ...tiers.test,
    ...tiers['test:full'],
    ...[...longPartsOfGate, ...dueParts(others, passes)].flatMap((name) => partsAbout(long, name)),
  ];
}

export function nameOf(part: Part): string {
  return typeof part === 'string' ? part : part.name;
}

/** A whole name selects its part alone, even if other names contain it. */
export function partsAbout(parts: readonly Part[], subject: string): readonly Part[] {
  const named = parts.filter((part) => nameOf(part) === subject);
  return named.length > 0 ? named : parts.filter((part) => nameOf(part).includes(subject));
}

export function partsOfShard(parts: readonly Part[], { number, count }: Shard): readonly Part[] {
  return parts.filter((_, at) => at % count === number - 1);
}

/** Files share one stage at the first one's place, so a large machine runs them side by side. */
export function stagesOf(parts: readonly Part[]): readonly Stage[] {
  const files = parts.filter((part) => typeof part === 'string');
  const stages = parts.filter((part) => typeof part !== 'string');
  const servers = { name: 'servers', command: { vitest: files }, hasFileParts: true };
  const at = parts.findIndex((part) => typeof part === 'string');
  return at === -1 ? stages : stages.toSpliced(at, 0, servers);
}
