import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { Nemesis, Strike, StruckFault } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { allNodesBack } from '../../../cli/fault-test/nemesis/recovery.ts';
import { servingLeader } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { emptyDataDirectory } from '../site/cluster-files.ts';
import type { FaultNode, FaultSite } from '../site.ts';
import { operatorVariants } from './catalogue.ts';
import { randomFollower } from './sql-faults.ts';

// Operator actions: a follower is stopped, its files are changed, and it is started again.

const seenMs = 60_000;

export const operators: Nemesis<FaultSite> = {
  async strike(strike): Promise<StruckFault> {
    const variant = operatorVariants.find((name) => name === strike.variant);
    if (variant === undefined) throw new Error(`no such variant: ${strike.variant}`);
    const follower = randomFollower(strike, await servingLeader(strike.site));
    return variant === 'emptied-follower'
      ? await emptyDirectory(strike, follower)
      : await editMembers(strike, follower);
  },
};

/**
 * The node loses its log and its vote. It must become healthy by itself, and must not vote until
 * then.
 */
async function emptyDirectory(
  { site }: Strike<FaultSite>,
  follower: FaultNode,
): Promise<StruckFault> {
  const atMs = performance.now();
  await site.stop(follower.id);
  emptyDataDirectory(follower);
  await site.revive(follower.id);
  return {
    atMs,
    confirmed: true,
    isMajorityWhole: true,
    detail: `${follower.id} was stopped, its folder emptied but for node.yaml, and it was started`,
    end: () => allNodesBack(site),
  };
}

interface Config {
  readonly members: readonly { readonly id: string; readonly host: string }[];
}

/**
 * Adds a nonexistent member to `node.yaml`. The node must refuse that file without disturbing the
 * others, and work again with the original.
 */
async function editMembers({ site }: Strike<FaultSite>, follower: FaultNode): Promise<StruckFault> {
  const path = join(follower.directory, 'node.yaml');
  const before = readFileSync(path, 'utf8');
  // This run wrote the file, so its shape is known.
  const config = parse(before) as Config;
  const [first] = config.members;
  const stranger = { ...first, id: 'n9', host: '127.0.0.9' };
  const atMs = performance.now();
  await site.stop(follower.id);
  writeFileSync(path, stringify({ ...config, members: [...config.members, stranger] }));
  const livesBefore = site.exits(follower.id).length;
  await site.revive(follower.id);
  const refusal = await eventually(
    async () =>
      (site.givenUp.includes(follower.id) ? site.exits(follower.id).at(-1) : null) ?? null,
    'it refuses the file',
    seenMs,
  ).catch(() => null);
  const lives = site.exits(follower.id).length - livesBefore;
  return {
    atMs,
    confirmed: refusal !== null,
    isMajorityWhole: true,
    detail: `${follower.id} was started with a member n9 in its node.yaml: ${refusal === null ? 'NOT refused' : `refused with ${refusal} in ${lives} lives`}`,
    end: async () => {
      if (refusal === null) await site.stop(follower.id);
      writeFileSync(path, before, { flush: true });
      await site.revive(follower.id);
      return await allNodesBack(site);
    },
  };
}
