import { z } from 'zod';
import { codeOf, messageOf } from '../../base/errors.ts';
import {
  parseDecision,
  replacementBytesMax,
} from '../../mysql-bridge/replication/replay/decisions/decision.ts';
import type { OperationParts } from './operation-routes.ts';
import { badRequest, forwardedByHeader, type Handler } from './route.ts';

const bodySchema = z.strictObject({
  decision: z.strictObject({ gtid: z.string(), sql: z.string().nullable() }).nullable(),
});

/** In JSON, a byte takes six at most. */
export const replayBytesMax: number = 7 * replacementBytesMax;

/** `POST /replay`: lists the transactions that servers refuse, and replaces or skips one. */
export function replayRoute({ operations }: OperationParts): Handler {
  return ({ body, headers }, reply) => {
    const decision = bodySchema.safeParse(body).data?.decision;
    if (decision === undefined) {
      const forms = '{"decision": null} or {"decision": {"gtid": GTID, "sql": SQL or null}}';
      return badRequest(reply, `the body is ${forms}`);
    }
    try {
      if (decision !== null) parseDecision(decision.gtid, decision.sql);
    } catch (thrown) {
      if (codeOf(thrown) !== 'REPLAY_BAD_DECISION') throw thrown;
      return badRequest(reply, messageOf(thrown));
    }
    return operations.replay(decision, { isForwarded: headers[forwardedByHeader] !== undefined });
  };
}
