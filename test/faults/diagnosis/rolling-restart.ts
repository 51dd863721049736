import { assert } from '../../../base/assert.ts';
import { kill } from '../../support/processes.ts';
import { Prometheus } from '../../support/prometheus.ts';
import { mustSucceed } from '../../support/run-command.ts';
import { adminOf, healthyPrimary, within } from './observers.ts';
import { healedMsMax, type TrialResult, type TrialSetting } from './trial.ts';

/**
 * Restarts all nodes in both ways that the manual describes, while a second Prometheus evaluates
 * the rules exactly as they are shipped. No alert may fire.
 */
export async function tryRollingRestart({ site, load, print }: TrialSetting): Promise<TrialResult> {
  await using prometheus = await Prometheus.start(site.nodes.map(adminOf));
  load.takeLongestPauseMs();
  print(`$ binraft restart\n${await mustSucceed(['restart', ...site.asking('n1')])}`);
  for (const { id } of site.nodes) {
    const pid = site.nodePid(id);
    assert(pid !== null, `${id} runs`);
    print(`$ kill ${pid}    # ${id}; its supervisor starts it again`);
    kill(pid, 'SIGTERM');
    const primary = await within(healedMsMax, async () =>
      site.nodePid(id) === pid ? null : await healthyPrimary(site.nodes),
    );
    assert(primary !== null, `${id} is healthy again`);
  }
  const alerts = await prometheus.firing(3600);
  print(`Alerts: ${alerts.join(', ') || 'none'}`);
  print(`Longest pause between commits: ${(load.takeLongestPauseMs() / 1000).toFixed(1)} s`);
  return { named: '-', alerts, repair: '-', failures: alerts.map((alert) => `${alert} fired`) };
}
