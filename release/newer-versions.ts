import { TaskWindow } from '../base/task-window.ts';
import { inlinedPackages } from './licenses.ts';
import { type NodeSource, nodeVersion, publishedNodeVersions } from './node-runtime.ts';
import { run } from './programs.ts';
import { packageNameOf, readLock } from './versions.ts';

// Asks what is newer than the Node and the packages that a release holds. `npm audit`
// does not cover Node's binary, and `npm outdated` hides a fix once a new major version is out.

export interface NewerVersion {
  readonly name: string;
  readonly shipped: string;
  /** The newest version that promises to be compatible with the shipped one; null if none is newer. */
  readonly compatible: string | null;
  readonly newest: string;
}

const requestsMax = 4;
const release = /^\d+\.\d+\.\d+$/;
const byNumbers = new Intl.Collator('en', { numeric: true }).compare;

/**
 * Node comes first, if it is from a site. Throws RELEASE_NODE or RELEASE_PROGRAM if that site or
 * the registry does not answer.
 */
export async function newerVersions(
  checkout: string,
  node: NodeSource,
): Promise<readonly NewerVersion[]> {
  const installed = [...readLock(checkout)]
    .filter(([path, { dev }]) => path !== '' && dev !== true)
    .map(([path, { version }]) => ({ name: packageNameOf(path), version }));
  const found = new Map<string, NewerVersion>();
  const nodes = 'site' in node ? await publishedNodeVersions(node.site) : [];
  const newerNode = newerThan('Node.js', nodeVersion, nodes);
  if (newerNode !== null) found.set('', newerNode);
  await using requests = new TaskWindow(requestsMax);
  for (const { name, version } of [...installed, ...inlinedPackages(checkout)]) {
    const asked = publishedVersions(name).then((published) => {
      const newer = newerThan(name, version, published);
      if (newer !== null) found.set(`${name} ${version}`, newer);
    });
    await requests.add(asked);
  }
  await requests.finish();
  return [...found].toSorted(([one], [other]) => (one < other ? -1 : 1)).map(([, newer]) => newer);
}

async function publishedVersions(name: string): Promise<readonly string[]> {
  const answer = await run('npm', 'view', name, 'versions', '--json', '--prefer-online');
  // For a package with one version, npm prints a text instead of a list.
  return [JSON.parse(answer)].flat();
}

function newerThan(
  name: string,
  shipped: string,
  published: readonly string[],
): NewerVersion | null {
  const newer = published
    .filter((version) => release.test(version) && byNumbers(version, shipped) > 0)
    .toSorted(byNumbers);
  const newest = newer.at(-1);
  if (newest === undefined) return null;
  const compatible = newer.findLast((version) => seriesOf(version) === seriesOf(shipped)) ?? null;
  return { name, shipped, compatible, newest };
}

/** Below version 1, each minor version may break its users. */
function seriesOf(version: string): string {
  return version.split('.', version.startsWith('0.') ? 2 : 1).join('.');
}
