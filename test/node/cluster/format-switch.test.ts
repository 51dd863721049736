import { expect, test } from 'vitest';
import { silentLogger } from '../../../base/logger.ts';
import { FormatSwitch } from '../../../node/cluster/format-switch.ts';
import type { ClusterStatus, FormatStatus } from '../../../node/cluster/status/node-status.ts';
import { nodeStatus } from '../../support/node-status.ts';

const empty = { current: 1, newest: 2, mayBeNewCluster: true };
const upgraded = { current: 1, newest: 2, mayBeNewCluster: false };
const finished = { current: 2, newest: 2, mayBeNewCluster: false };

type Member = FormatStatus | 'older release' | 'offline';

function clusterOf(members: readonly Member[]): ClusterStatus {
  const nodes = members.map((format, position) => {
    const id = `n${position + 1}`;
    if (format === 'offline') return { kind: 'unreachable', id, address: '', reason: '' } as const;
    const status = { ...nodeStatus(), ...(format !== 'older release' && { format }) };
    return { kind: 'reached', id, status } as const;
  });
  return { askedNode: 'n1', nodes };
}

test.each<[string, FormatStatus, Member[][], boolean]>([
  ['all members are new', empty, [[empty, empty]], true],
  ['a member of a new cluster has not started', empty, [[empty, 'offline']], false],
  ['the last member of a new cluster starts', empty, [['offline'], [empty]], true],
  ['a new cluster has a member of an older release', empty, [['older release'], [empty]], false],
  ['all members are upgraded', upgraded, [[upgraded, upgraded]], false],
  ['all members are rebuilt in turn during an upgrade', empty, [[upgraded], [empty]], false],
  ['all other members are rebuilt during an upgrade', upgraded, [[empty, empty]], false],
  ['one member has finished the upgrade', upgraded, [[finished, 'offline']], true],
  ['a node is rebuilt after the upgrade', empty, [[finished, upgraded]], true],
])('when %s, the formats are switched on or not', async (_, status, polls, areOn) => {
  const events: string[] = [];
  const markDirectory = async (): Promise<void> => void events.push('marked');
  const formats = new FormatSwitch({ status, markDirectory, logger: silentLogger });
  formats.since(2).whenOn(() => events.push('heard'));

  for (const others of polls) await formats.follow(clusterOf([formats.status, ...others]));

  expect(formats.since(2).areOn).toBe(areOn);
  expect(events).toEqual(areOn ? ['marked', 'heard'] : []);
});

test('the formats stay off until the data directory can be marked', async () => {
  const results = [() => Promise.reject(new Error('disk full')), () => Promise.resolve()];
  const markDirectory = async (): Promise<void> => await results.shift()?.();
  const formats = new FormatSwitch({ status: upgraded, markDirectory, logger: silentLogger });

  await formats.follow(clusterOf([upgraded, finished]));
  expect(formats.since(2).areOn).toBe(false);
  await formats.follow(clusterOf([upgraded, finished]));
  expect(formats.since(2).areOn).toBe(true);
});

test.each<[string, FormatStatus, FormatStatus[], number]>([
  ['an upgraded node stays in its format', { ...finished, newest: 3 }, [finished, finished], 2],
  ['a rebuilt node takes the format of the others', { ...empty, newest: 3 }, [finished], 2],
  ['a new cluster takes the format that all know', { ...empty, newest: 3 }, [empty, empty], 2],
  [
    'a node skips a format',
    { ...upgraded, newest: 3 },
    [{ ...finished, current: 3, newest: 3 }],
    3,
  ],
])('among releases with different formats, %s', async (_, status, others, wanted) => {
  const received: number[] = [];
  const markDirectory = async (): Promise<void> => undefined;
  const formats = new FormatSwitch({ status, markDirectory, logger: silentLogger });
  for (const format of [2, 3]) formats.since(format).whenOn(() => received.push(format));

  await formats.follow(clusterOf([status, ...others]));

  expect(formats.status.current).toBe(wanted);
  expect(received).toEqual([2, 3].filter((format) => format <= wanted));
});
