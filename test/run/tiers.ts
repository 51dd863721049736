import { longParts } from './long-parts.ts';
import type { Shard } from './options.ts';
import type { Stage } from './stage.ts';
import { fullTierFiles, longTierFiles, mainJobFile, oneServerFiles } from './test-files.ts';

/** What a subject or a shard selects: a whole stage, or the path of one test file. */
export type Part = Stage | string;

/** The main job and the shutdown also run on these, as docs/operating/requirements.md says. */
const olderMysqlSeries: readonly string[] = ['8.0', '8.4'];

/** Node's own loader. Through Vite's, every call of an imported function is slower. */
const nativeImports = ['--experimental.viteModuleRunner=false', '--experimental.nodeLoader=false'];

/** The parts of each tier, by the name of its npm script. */
export const tiers: Readonly<Record<string, readonly Part[]>> = {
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
    ...olderMysqlSeries.map((mysqlSeries) => ({
      name: `main-job-mysql-${mysqlSeries}`,
      command: { vitest: [mainJobFile] },
      mysqlSeries,
    })),
    ...olderMysqlSeries.map((mysqlSeries) => ({
      name: `shutdown-delay-mysql-${mysqlSeries}`,
      command: { vitest: ['test/integration/shutdown-delay.test.ts'] },
      mysqlSeries,
    })),
    {
      name: 'main-job-without-options',
      command: { vitest: [mainJobFile] },
      environment: { BINRAFT_TEST_OPTIONS: 'none' },
    },
  ],
  'test:long': [
    ...longTierFiles,
    ...Object.entries(longParts).map(([name, program]) => ({ name, command: { program } })),
  ],
};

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

/** Files share one stage, so that a large machine runs them side by side. */
export function stagesOf(parts: readonly Part[]): readonly Stage[] {
  const files = parts.filter((part) => typeof part === 'string');
  const stages = parts.filter((part) => typeof part !== 'string');
  const servers = { name: 'servers', command: { vitest: files }, hasFileParts: true };
  return files.length === 0 ? stages : [servers, ...stages];
}
