/**
 * Options of V8 for a process that simulates. A run leaves much garbage and keeps little, so a
 * large young generation is collected seldom and cheaply.
 */
export const simulationFlags: readonly string[] = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  '--single-threaded-gc',
  '--external-memory-accounted-in-global-limit',
];
