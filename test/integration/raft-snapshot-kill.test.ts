import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SystemClock } from '../../base/clock.ts';
import { SeededRandom } from '../../base/random.ts';
import { temporaryDirectory } from '../log-store/support.ts';
import { lowPorts } from '../support/low-port.ts';
import { until } from './raft-cluster.ts';
import type {
  SnapshotMemberCommand,
  SnapshotMemberReport,
  SnapshotMemberSettings,
} from './raft-snapshot-member.ts';

// A node that is killed repeatedly while it fetches and installs a snapshot must still converge
// (HAZARDS N3). One of three processes is down while the others compact. It then restarts, and is
// killed at a random time.

const kills = Number(process.env['SNAPSHOT_KILLS'] ?? 6);
const seed = Number(process.env['SNAPSHOT_SEED'] ?? 1);
/** Long ticks keep the leader stable on a busy machine, because elections are not tested here. */
const tickMs = 200;
const snapshotBytes = 24 * 1024 * 1024;
const clock = new SystemClock();

class MemberProcess {
  readonly #child: ChildProcess;
  report: SnapshotMemberReport | null = null;

  constructor(settings: SnapshotMemberSettings) {
    this.#child = fork(new URL('raft-snapshot-member.ts', import.meta.url), { execArgv: [] });
    this.#child.on('message', (report: SnapshotMemberReport) => {
      this.report = report;
    });
    this.send({ kind: 'start', settings });
  }

  send(command: SnapshotMemberCommand): void {
    this.#child.send(command);
  }

  async kill(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const exited = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await exited;
  }
}

test(`a node killed ${kills} times while it gets a snapshot has the state of the others (seed ${seed})`, async () => {
  await using directory = await temporaryDirectory();
  const random = new SeededRandom(seed);
  const ports = Object.fromEntries(
    (await lowPorts(3)).map((port, position) => [`n${position + 1}`, port] as const),
  );
  let starts = 0;
  const start = (id: string): MemberProcess => {
    starts += 1;
    const settings = { id, directory: join(directory.path, id), ports, seed: starts * 10, tickMs };
    return new MemberProcess({ ...settings, snapshotBytes });
  };
  const others = [start('n1'), start('n2')];
  // A new cluster begins only when all its members are there.
  const founder = start('n3');
  let away = founder;
  try {
    await until('the first commit', () => (founder.report?.commitIndex ?? 0) > 0);
    await founder.kill();
    const leader = await until('a leader', () => others.find(({ report }) => report?.isReady));
    let killedInMidst = 0;
    // The test proves nothing unless a kill interrupts a snapshot (HAZARDS C11), so immediate kills
    // follow until one does.
    for (let round = 0; round < kills || killedInMidst === 0; round += 1) {
      const before = leader.report?.lastIndex ?? 0;
      leader.send({ kind: 'propose', count: 200 });
      const last = await until('the proposals', () => {
        const { lastIndex = 0, commitIndex = 0 } = leader.report ?? {};
        return lastIndex >= before + 200 && commitIndex === lastIndex ? lastIndex : null;
      });
      await until('their effect', () => others.every(({ report }) => report?.applied === last));
      for (const other of others) other.send({ kind: 'compact' });
      await until('the compactions', () =>
        others.every(({ report }) => report?.firstIndex === last + 1),
      );

      const killed = start('n3');
      away = killed;
      await until('its start', () => killed.report !== null);
      await clock.delay(round < kills ? random.below(0, 400) : 0);
      if ((killed.report?.applied ?? 0) < last) killedInMidst += 1;
      await killed.kill();
    }

    const back = start('n3');
    away = back;
    const last = leader.report?.lastIndex ?? 0;
    await until('the state of the others', () => back.report?.applied === last);
    await until('the reset of its log', () => (back.report?.firstIndex ?? 0) > last);
    expect(back.report?.sum).toBe(leader.report?.sum);
    expect(back.report?.firstIndex).toBe(last + 1);
  } finally {
    await Promise.all([...others, away].map((one) => one.kill()));
  }
});
