// Constants shared by the turn, the chart and the table of the comparison `flow`.

export const flowMeasure = 'slowed replicas';
export const flowContenders = { on: 'flow-control', off: 'no-flow-control' } as const;
/** The seconds of a turn after which the replicas are slowed, and the primary is killed. */
export const flowSeconds = { slowdown: 5, crash: 35 } as const;
