import { z } from 'zod';
import type { BackupLeases } from '../cluster/backup-leases.ts';
import { type CheckHost, isCompareRequest } from './check-routes.ts';
import { badRequest, type Handler } from './route.ts';

/** People are shown this text on their terminals. */
const printable = z.string().regex(/^\P{Cc}{1,500}$/u);
const time = z.iso.datetime().nullable();
const reportSchema = z.object({
  writer: printable,
  replaces: printable.nullable(),
  target: printable,
  runsOn: printable,
  state: z.enum(['claiming', 'running', 'stopped']),
  isFollowed: z.boolean(),
  index: z.int().nonnegative(),
  completeUntil: time,
  provenAt: time,
  proofFailure: printable.nullable(),
  gap: printable.nullable(),
  failure: printable.nullable(),
});

/** `POST /backup/lease`: a backup process asks for the lease of its target, or renews it. */
export function backupLeaseRoute(leases: BackupLeases): Handler {
  return (request, reply) => {
    const report = reportSchema.safeParse(request.body);
    return report.success
      ? leases.take(report.data)
      : badRequest(reply, z.prettifyError(report.error));
  };
}

/** The steps of a comparison that only read this node's data. */
const readingSteps: readonly string[] = ['begin', 'lead', 'objects', 'nextKey', 'hash', 'end'];

/** `POST /backup/checksums`: one step of computing the checksums that prove a backup. */
export function checksumsRoute(host: CheckHost): Handler {
  return ({ body }, reply) =>
    isCompareRequest(body) && readingSteps.includes(body.name)
      ? host.compare(body)
      : badRequest(
          reply,
          `the body is {"name", "session", "with"}; name is one of ${readingSteps.join(', ')}`,
        );
}
