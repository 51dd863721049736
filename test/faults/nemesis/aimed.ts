import { aimedAt, type Disruption } from '../../../cli/fault-test/nemesis/aimed.ts';
import {
  compactedAfterMiB,
  compactLogs,
  leaveBehind,
  provokeClone,
} from '../../../cli/fault-test/nemesis/clone.ts';
import { disruptions, killNode, processesOf } from '../../../cli/fault-test/nemesis/disruptions.ts';
import type { Nemesis } from '../../../cli/fault-test/nemesis/nemesis.ts';
import { statuses } from '../../../cli/scratch/serving-leader.ts';
import { eventually } from '../../support/eventually.ts';
import { foreignGtidSql } from '../../support/hidden-write.ts';
import { pause } from '../../support/processes.ts';
import { connectRoot } from '../../support/root-connection.ts';
import type { FaultSite } from '../site.ts';
import type { AimedName } from './catalogue.ts';
import { provokeDecision, provokeRetry, provokeRowRepair } from './provoked-repairs.ts';

/** A host without power closes no connection, so its processes are killed only at the end. */
const powerCut: Disruption<FaultSite> = {
  title: 'Power cut:',
  async begin(site, ids) {
    const { disks } = site;
    if (disks === null) throw new Error('nodes have no disks of their own here');
    await Promise.all(ids.flatMap((id) => processesOf(site, id)).map(({ pid }) => pause(pid)));
    await Promise.all(ids.map((id) => disks.losePower(id)));
    const boot = async (id: string): Promise<boolean> => {
      await killNode(site, id);
      return await disks.regainPower(id).finally(() => site.start(id));
    };
    return async () => (await Promise.all(ids.map(boot))).every((hasLostWrites) => hasLostWrites);
  },
};

const all = { ...disruptions, 'power-cut': powerCut };

export const aimedNemeses: Readonly<Record<AimedName, Nemesis<FaultSite>>> = {
  clone: aimedAt<FaultSite>(
    (strike) => provokeClone(strike, strike.random.below(0, 2) === 0 ? leaveBehind : makeErrant),
    all,
  ),
  'row-repair': aimedAt(provokeRowRepair, all),
  retry: aimedAt(provokeRetry, all),
  decision: aimedAt(provokeDecision, all),
};

/** With a whole log, the node would rebuild its server without a clone. */
async function makeErrant(site: FaultSite, id: string): Promise<void> {
  await eventually(async () => {
    const isCompacted = (await statuses(site)).every(({ raft }) => raft.firstIndex > 1);
    return isCompacted || (await compactLogs(site, compactedAfterMiB)) || null;
  }, 'the logs are compacted');
  await using root = await connectRoot(site.node(id));
  // The node may stop the server before it has answered.
  await root.query(foreignGtidSql).catch((thrown) => thrown.fatal || Promise.reject(thrown));
}
