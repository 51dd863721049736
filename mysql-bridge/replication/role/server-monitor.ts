import type { TaskName } from '../../../base/background-tasks.ts';
import { after, type Clock } from '../../../base/clock.ts';
import { messageOf } from '../../../base/errors.ts';
import { endOnAssertion } from '../../../base/fatal.ts';
import { announce, type ScheduledTask, schedule } from '../../../base/scheduler.ts';
import type { ServerAdmin } from '../../server/control/server-admin.ts';
import { askUnpaused } from './ask-unpaused.ts';
import type { ServerFinding } from './core/reaction-policy.ts';
import {
  type Bypasses,
  classifyBypasses,
  classifySettings,
  mayRestoreSemisync,
  type Trust,
} from './core/server-trust.ts';

/** The monitor's findings, which the bridge turns into inputs for the role machine. */
export interface MonitorEvents {
  onUnresponsive(reason: string): void;
  /** The server needs a restart or a rebuild. This ends the poll. */
  onUntrusted(trust: Trust): Promise<void>;
  /** Checks for errant transactions and measures progress. Null: it reads the GTIDs itself. */
  onPoll(executed: string | null): Promise<void>;
  /** True spares the server the counters of semisync, which cost it most. */
  isIdleReplica(): boolean;
  onReplicaFaults(faults: readonly string[]): void;
  /** The server releases no commit without an ack before this time, unless `root` interferes. */
  onTrustedUntil(untilMs: number): void;
  /** Receives the findings that leave the server running, such as a check that failed. */
  report(finding: ServerFinding): void;
}

/** The server of one poll. It may be killed or replaced meanwhile; results are then ignored. */
interface PolledServer {
  readonly admin: ServerAdmin;
  isCurrent(): boolean;
}

/**
 * A shutdown of MySQL refuses all statements at once, but releases the commits that wait for an ack
 * only eight seconds later. That delay is MySQL's, so this time is not a scaled deadline.
 */
export const trustedMs = 6000;
/** A healthy server answers much faster than this. Only a longer silence triggers a probe. */
const silenceMs = 100;

/**
 * Watches a running server. The pulse checks in one round trip that the server responds, and
 * commits nothing that the log lacks. The slower checks may wait for a user's lock without delaying
 * it. The renewal of the permission to answer clients waits for no lock and no disk, because all
 * clients would wait with it.
 */
export class ServerMonitor {
  readonly #clock: Clock;
  readonly #events: MonitorEvents;
  readonly #probeTimeoutMs: number;
  #renewed: ServerAdmin | null = null;
  #silence: { readonly admin: ServerAdmin; readonly sinceMs: number } | null = null;

  constructor(options: {
    readonly clock: Clock;
    readonly events: MonitorEvents;
    readonly probeTimeoutMs: number;
  }) {
    this.#clock = options.clock;
    this.#events = options.events;
    this.#probeTimeoutMs = options.probeTimeoutMs;
  }

  /** Skips polls while `admin` returns null. */
  start(admin: () => ServerAdmin | null): readonly ScheduledTask[] {
    const repeat = (
      name: TaskName,
      work: (server: PolledServer) => Promise<void>,
      isUrgent: () => boolean = () => false,
    ): ScheduledTask => {
      const run = (): Promise<void> | undefined => {
        const polled = admin();
        if (polled !== null) return work({ admin: polled, isCurrent: () => admin() === polled });
        return undefined;
      };
      return schedule({ clock: this.#clock }, name, { run, isUrgent, startsNow: true });
    };
    return [
      repeat('pulse', (server) => this.#poll(server)),
      // The first clients of a server that has just started wait for the first renewal.
      repeat(
        'permission',
        (server) => this.#renew(server),
        () => admin() !== this.#renewed,
      ),
      repeat('inspection', (server) => this.#inspect(server)),
      repeat('instruments', (server) => this.#checkInstruments(server)),
    ];
  }

  /** For how long this server has answered no probe; 0 if it answers. */
  silentMs(admin: ServerAdmin | null): number {
    return this.#silence?.admin === admin ? this.#clock.monotonicMs() - this.#silence.sinceMs : 0;
  }

  async #renew(server: PolledServer): Promise<void> {
    const askedMs = this.#clock.monotonicMs();
    this.#renewed = server.admin;
    if (await this.#check('semisync', server, () => server.admin.waitsForAcks()))
      this.#events.onTrustedUntil(askedMs + trustedMs);
  }

  async #poll(server: PolledServer): Promise<void> {
    const askedMs = this.#clock.monotonicMs();
    const { admin } = server;
    const asked = admin.pulse({ withSemisync: !this.#events.isIdleReplica() });
    if (this.#silence?.admin !== admin) this.#silence = { admin, sinceMs: askedMs };
    const isPrompt = await this.#isAnsweredSoon(asked);
    if (!isPrompt && !(await this.#answers(admin))) {
      if (server.isCurrent()) this.#events.onUnresponsive(this.#silenceText(askedMs));
      return;
    }
    this.#silence = null;
    const pulse = await this.#check('semisync', server, () => asked);
    if (pulse?.hasRequest !== false) announce(this.#clock, 'request');
    const bypasses = pulse?.bypasses ?? null;
    const isSound = bypasses === null || bypasses.semisync.length === 0;
    if (!isSound && (await this.#isSemisyncBroken(server, bypasses))) return;
    // After any wait, somebody may have seen newer GTIDs, and these would seem to have lost some.
    const executed = isPrompt && isSound ? (pulse?.executed ?? null) : null;
    await this.#check('GTIDs', server, () => this.#events.onPoll(executed));
  }

  /** Returns true if the server was reported as untrusted. */
  async #isSemisyncBroken(server: PolledServer, found: Bypasses): Promise<boolean> {
    const { admin } = server;
    const restore = (): Promise<Bypasses> => admin.restoreSemisync().then(() => admin.bypasses());
    const left = mayRestoreSemisync(found) ? await this.#check('semisync', server, restore) : null;
    const trust = classifyBypasses(left ?? found);
    if (trust.kind === 'fine') {
      if (left !== null) this.#reportSetBack(found.semisync);
      return false;
    }
    if (server.isCurrent()) await this.#events.onUntrusted(trust);
    return true;
  }

  async #inspect(server: PolledServer): Promise<void> {
    const { admin } = server;
    const events = this.#events;
    const settings = await this.#check('settings', server, () => admin.restoreSettings());
    this.#reportSetBack(settings?.restored ?? []);
    // This comes before any restart, which erases the evidence.
    await this.#check('sql_log_bin', server, async () => {
      const doubt = await admin.unloggedWriteDoubt();
      if (doubt !== null) events.report({ kind: 'doubtful-data', reason: doubt });
    });
    const trust = settings && classifySettings(settings);
    if (trust !== null && trust.kind !== 'fine') return await this.#restart(server, trust);

    const replicaFaults = await this.#check('replication', server, () => admin.replicaFaults());
    if (replicaFaults !== null) events.onReplicaFaults(replicaFaults);
  }

  async #checkInstruments(server: PolledServer): Promise<void> {
    const instruments = await this.#check('performance_schema', server, () =>
      server.admin.restoreInstruments(),
    );
    this.#reportSetBack(instruments ?? []);
  }

  #reportSetBack(faults: readonly string[]): void {
    if (faults.length > 0) this.#events.report({ kind: 'set-back', reason: faults.join('; ') });
  }

  /** Whoever changed the settings may also have bypassed semisync since the last poll. */
  async #restart(server: PolledServer, trust: Trust): Promise<void> {
    const bypasses = await this.#check('semisync', server, () => server.admin.bypasses());
    const worse = bypasses && classifyBypasses(bypasses);
    if (server.isCurrent())
      await this.#events.onUntrusted(worse?.kind === 'rebuild' ? worse : trust);
  }

  /** Returns null if the check fails, or the server is no longer the current one. */
  async #check<Result>(
    subject: string,
    server: PolledServer,
    work: () => Promise<Result>,
  ): Promise<Result | null> {
    if (!server.isCurrent()) return null;
    try {
      const result = await work();
      return server.isCurrent() ? result : null;
    } catch (thrown) {
      endOnAssertion(thrown);
      const reason = `the check of ${subject} failed: ${messageOf(thrown)}`;
      if (server.isCurrent()) this.#events.report({ kind: 'housekeeping', reason });
      return null;
    }
  }

  /** A probe fails at once when the server has died, which can be before its exit is reported. */
  #silenceText(askedMs: number): string {
    return this.#clock.monotonicMs() - askedMs < this.#probeTimeoutMs
      ? 'mysqld closed its connections, as when it crashes or is killed'
      : `mysqld did not answer for ${this.#probeTimeoutMs} ms`;
  }

  /** Returns false if the query fails or takes longer than `silenceMs`. */
  #isAnsweredSoon(asked: Promise<unknown>): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const stop = after(this.#clock, silenceMs, () => resolve(false));
    asked
      .then(
        () => resolve(true),
        () => resolve(false),
      )
      .finally(stop);
    return promise;
  }

  #answers(admin: ServerAdmin): Promise<boolean> {
    return askUnpaused({
      clock: this.#clock,
      timeoutMs: this.#probeTimeoutMs,
      ask: (timeoutMs) => admin.probe(timeoutMs),
      isGood: (hasAnswered) => hasAnswered,
    });
  }
}
