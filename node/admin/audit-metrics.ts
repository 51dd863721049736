import { Counter, Gauge, type Registry } from 'prom-client';
import type { AuditRecorder } from '../../base/audit-recorder.ts';

const counters = [
  {
    name: 'binraft_audit_records_written_total',
    help: 'Records that this node has written to its audit log.',
    field: 'written',
  },
  {
    name: 'binraft_audit_records_lost_total',
    help: 'Records that this node could not write to its audit log.',
    field: 'lost',
  },
] as const;

/** All of these are 0 on a node without an audit log. */
export function registerAuditMetrics(registry: Registry, audit: AuditRecorder | undefined): void {
  const registers = [registry];
  new Gauge({
    name: 'binraft_audit_is_on',
    help: '1 if this node keeps an audit log.',
    registers,
  }).set(Number(audit !== undefined));
  const queued: Gauge = new Gauge({
    name: 'binraft_audit_records_queued',
    help: 'Records that wait to be written to the audit log.',
    registers,
    collect: () => queued.set(audit?.counts.queued ?? 0),
  });
  for (const { name, help, field } of counters) {
    const counter: Counter = new Counter({
      name,
      help,
      registers,
      collect: () => {
        counter.reset();
        counter.inc(audit?.counts[field] ?? 0);
      },
    });
  }
}
