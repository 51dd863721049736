import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { openLevelLogStore } from '../../log-store/index.ts';
import type { LogStore } from '../../raft/log-store.ts';
import { levelOptions, readAll } from '../log-store/support.ts';
import { killPayload } from './log-store-kill-writer.ts';

// A child process writes appends, truncations, compactions and votes, and reports on a pipe each
// write that it requests and each that becomes durable. After a crash, the log must equal the
// result of a prefix of the requested writes that includes all durable ones.

interface Asked {
  readonly from: number;
  readonly last: number;
  readonly term: number;
  readonly compactedTo: { readonly term: number; readonly index: number } | null;
}

/**
 * The log according to the writer's reports: its compaction point, the term of each entry, and the
 * current term.
 */
export interface ExpectedLog {
  base: { readonly term: number; readonly index: number };
  terms: readonly number[];
  term: number;
}

export const emptyLog: ExpectedLog = { base: { term: 0, index: 0 }, terms: [], term: 0 };

export interface WriterRun {
  readonly asked: readonly Asked[];
  readonly durableCount: number;
}

export interface CrashPlan {
  readonly seed: number;
  readonly crashAfter: number;
  /** Runs while the writer goes on. The writer is killed when it has settled. */
  readonly crash: () => Promise<unknown>;
}

/** `ending` is the signal that ended the writer, or else its error output. */
export async function runUntilCrash(
  directory: string,
  plan: CrashPlan,
): Promise<WriterRun & { readonly ending: string }> {
  const script = new URL('./log-store-kill-writer.ts', import.meta.url).pathname;
  const args = [script, directory, String(plan.seed)];
  const writer = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = Promise.all([once(writer, 'exit'), text(writer.stderr)]);
  const asked: Asked[] = [];
  let durableCount = 0;
  let crashed: Promise<unknown> | null = null;
  for await (const line of createInterface({ input: writer.stdout })) {
    const [word, json = ''] = line.split(/ (.*)/);
    if (word === 'asked') asked.push(JSON.parse(json) as Asked);
    if (word === 'durable') durableCount += 1;
    if (durableCount >= plan.crashAfter)
      crashed ??= plan.crash().finally(() => writer.kill('SIGKILL'));
  }
  const [[, signal], errors] = await ended;
  assert.ok(crashed !== null, errors);
  await crashed;
  return { asked, durableCount, ending: signal ?? errors };
}

/** Opens the log, throws unless it is as it must be, and returns its state. */
export async function checkLog(
  directory: string,
  before: ExpectedLog,
  run: WriterRun,
): Promise<ExpectedLog> {
  await using store = await openLevelLogStore({
    ...levelOptions(directory),
    clusterId: 'kill-test',
  });
  return await matchingState(store, before, run);
}

/** Finds the prefix of the requested writes that matches the log and includes all durable ones. */
async function matchingState(
  store: LogStore,
  before: ExpectedLog,
  run: WriterRun,
): Promise<ExpectedLog> {
  const { opened } = store;
  const found = await readAll(store, opened.firstIndex, opened.lastIndex);
  const terms = found.map((entry) => entry.term as number);
  for (const entry of found) {
    const isWhole = Buffer.compare(entry.payload, killPayload(entry.term, entry.index)) === 0;
    assert.ok(isWhole, `payload of entry ${entry.index}`);
  }
  let state = before;
  const candidates: ExpectedLog[] = [];
  for (const [position, one] of run.asked.entries()) {
    if (position >= run.durableCount) candidates.push(state);
    state = after(state, one);
  }
  candidates.push(state);
  const match = candidates.find(
    (candidate) =>
      candidate.term === opened.hardState.term &&
      candidate.terms.join() === terms.join() &&
      candidate.base.index === opened.firstIndex - 1 &&
      candidate.base.term === (opened.snapshot?.last.term ?? 0),
  );
  const context = `${run.durableCount} of ${run.asked.length} writes reported durable, found term ${opened.hardState.term}, ${opened.firstIndex}..${opened.lastIndex}`;
  assert.ok(match !== undefined, context);
  if (match.term > 0) {
    assert.equal(opened.hardState.votedFor, `n${1 + (match.term % 3)}`);
  }
  return match;
}

function after(state: ExpectedLog, asked: Asked): ExpectedLog {
  const added = Array.from({ length: asked.last - asked.from + 1 }, () => asked.term);
  const { base } = state;
  const left = state.terms.slice(0, asked.from - 1 - base.index);
  const compactedTo = asked.compactedTo ?? base;
  const terms = [...left.slice(compactedTo.index - base.index), ...added];
  return { base: compactedTo, terms, term: asked.term };
}
