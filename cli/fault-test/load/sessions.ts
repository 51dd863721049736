import type { Random } from '../../../base/random.ts';
import type { ClientWorkload, SessionContext, SessionKind } from './client-workload.ts';
import type { LoadSite } from './load.ts';
import type { OperationLog } from './operation-log.ts';
import { pause, type RatePacer } from './rate.ts';
import { Recorder, type Tally } from './recorder.ts';
import { sessionOn } from './tables.ts';
import type { UniqueNumbers } from './unique-numbers.ts';
import type { WorkloadSession } from './workload-session.ts';

/** The resources that all sessions of a client process share. */
export interface ClientResources {
  readonly site: LoadSite;
  readonly log: OperationLog;
  readonly tally: Tally;
  readonly processNumbers: UniqueNumbers;
  readonly elements: UniqueNumbers;
  readonly plannedSeconds: number;
}

export interface OpenSession {
  readonly context: SessionContext;
  readonly session: WorkloadSession;
  readonly recorder: Recorder;
}

const nanosPerSecond = 1e9;

export function openSession(
  host: ClientResources,
  kind: Omit<SessionKind, 'begin' | 'count'>,
  given: { readonly random: Random; readonly ratePerSecond: number },
): OpenSession {
  const { site, log, tally, processNumbers, elements, plannedSeconds } = host;
  const { random, ratePerSecond } = given;
  const anotherSession = (port = kind.port): WorkloadSession =>
    sessionOn(site, { ...kind, port }, random);
  const session = anotherSession();
  const recorder = new Recorder({ log, tally, numbers: processNumbers });
  const context: SessionContext = {
    session,
    anotherSession,
    random,
    ratePerSecond,
    plannedSeconds,
    elapsedSeconds: () => log.elapsedNanos() / nanosPerSecond,
    uniqueNumber: () => elements.next(),
    record: ({ attempt, ...asked }) => recorder.record({ ...asked, node: session.node }, attempt),
  };
  return { context, session, recorder };
}

/** Runs one session of a workload until the signal aborts, and reconnects when necessary. */
export async function runSession(
  { context, session, recorder }: OpenSession,
  kind: SessionKind,
  given: { readonly pacer: RatePacer; readonly signal: AbortSignal },
): Promise<void> {
  const { pacer, signal } = given;
  const step = kind.begin({
    ...context,
    record: async (asked) => {
      const recorded = await context.record(asked);
      // After an unknown outcome, the connection may lead to a former primary.
      if (recorded.type === 'info') session.drop();
      return recorded;
    },
  });
  // Connect only after the wait, because a connection may close during it.
  while (await pacer.turn()) {
    const connection = await session.ready(signal);
    if (connection === 'new' && kind.isProcessPerConnection) recorder.renew();
    if (connection !== 'stopped') await step();
  }
  session.drop();
}

/** Repeats each final read until it succeeds. Returns false if the signal aborts first. */
export async function runFinalReads(
  { context, session }: OpenSession,
  workload: ClientWorkload,
  signal: AbortSignal,
): Promise<boolean> {
  for (const read of workload.final(context)) {
    for (;;) {
      if ((await session.ready(signal)) === 'stopped') return false;
      const recorded = await read().catch(() => null);
      if (recorded?.type === 'ok') break;
      session.drop();
      await pause(500, signal);
    }
  }
  return true;
}
