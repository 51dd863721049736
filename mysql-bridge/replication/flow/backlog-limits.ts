import { scaledDeadline } from '../../../base/deadline.ts';

// How far behind a replica may be, as the time that it needs to apply its backlog.

/** A replica within this limit does not lag: writes, or a comparison, may wait for it. */
export const takeOverMsMax: number = scaledDeadline(2000);
/** The limit for replacing a primary that hangs, on which writes wait anyway. */
export const failoverMsMax = 30_000;
