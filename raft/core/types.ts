import { assert, fail } from '../../base/assert.ts';
import type { Brand } from '../../base/brand.ts';

/** A node's permanent name, such as `n1`: at most 32 lower-case letters, digits and dashes. */
export type NodeId = Brand<string, 'NodeId'>;
/** Raft election number; 0 before the first election (Raft thesis §3.3). */
export type Term = Brand<number, 'Term'>;
/** The number of an entry in the Raft log, from 1. Index 0 is before the first entry. */
export type LogIndex = Brand<number, 'LogIndex'>;

const nodeIdPattern = /^[a-z0-9][a-z0-9-]{0,31}$/;

export function isNodeId(text: string): boolean {
  return nodeIdPattern.test(text);
}

export function nodeId(text: string): NodeId {
  assert(isNodeId(text), `${JSON.stringify(text)} is not a valid node id`);
  return text as NodeId;
}

export function term(value: number): Term {
  if (!Number.isSafeInteger(value) || value < 0) fail(`${value} is not a valid term`);
  return value as Term;
}

export function logIndex(value: number): LogIndex {
  if (!Number.isSafeInteger(value) || value < 0) fail(`${value} is not a valid log index`);
  return value as LogIndex;
}

/** Identifies an entry on all nodes (Raft thesis §3.5). `{0, 0}` comes before the first entry. */
export interface EntryId {
  readonly term: Term;
  readonly index: LogIndex;
}

/** Raft roles; MySQL's are primary and replica (docs/reference/glossary.md). */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * The state that must survive a crash besides the log (Raft thesis figure 3.1). It is written in
 * the same synced batch as the entries.
 */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | null;
}
