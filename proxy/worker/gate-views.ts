import { type GateView, type Hold, holds } from '../core/session-types.ts';

export const strictView: GateView = { mayLeave: false, hold: 'statements' };

// All possible views are preallocated, so that a packet causes no allocation.
const [open, closed] = [true, false].map(
  (mayLeave) => new Map(holds.map((hold): [Hold, GateView] => [hold, { mayLeave, hold }])),
);

export function gateView(hold: Hold, mayLeave: boolean): GateView {
  return (mayLeave ? open : closed)?.get(hold) ?? strictView;
}
