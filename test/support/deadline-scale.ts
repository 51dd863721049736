import { deadlineScaleVariable } from '../../base/deadline.ts';

/**
 * The factor for all deadlines of a patient cluster, and for the time that tests wait for it.
 * `--deadline-scale` sets it for a run.
 */
export const deadlineScale: number = Number(process.env['BINRAFT_TEST_DEADLINE_SCALE'] ?? 4);

/** Earlier releases do not scale their deadlines, and nodes with different ticks cannot connect. */
export const patientTickMs: number = 25 * deadlineScale;

/** The environment of a patient cluster. */
export const patientDeadlines: Readonly<Record<string, string>> = {
  [deadlineScaleVariable]: String(deadlineScale),
};

/** The environment of a cluster that has the deadlines of production. */
export const defaultDeadlines: Readonly<Record<string, string>> = { [deadlineScaleVariable]: '1' };
