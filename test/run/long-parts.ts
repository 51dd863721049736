function script(command: string): readonly string[] {
  const [name = '', ...args] = command.split(' ');
  return ['npm', 'run', '--silent', name, '--', ...args];
}

/** A run by rounds checks no rates or durations, so a slow machine is not a finding. */
function faults(options: string): readonly string[] {
  return script(`test:faults --rate 40 --tick-ms 100 ${options}`);
}

function load(program: string): readonly string[] {
  return ['node', `test/load/${program}.ts`];
}

/** The parts of `npm run test:long`. Each command exits with a status other than 0 on a finding. */
export const longParts: Readonly<Record<string, readonly string[]>> = {
  seeds: script('simulate --minutes 20 --jobs 2 --no-shrink'),
  mutations: script('test:mutations'),
  'mutations-replay': script('test:mutations:replay'),
  // One step deeper, the states exceed their maximum, and the run has no verdict.
  exploration: script('explore --depth 10'),
  'generated-sql': script('test:oracle --minutes 20 --mysql usual,8.4'),
  faults: faults('--rounds 5 --backup --changes'),
  'aimed-faults': faults('--rounds 9 --nemesis aimed'),
  'five-nodes': faults('--rounds 1 --nodes 5'),
  'leader-kills': faults('--rounds 4 --nemesis kills'),
  'bad-days': script('test:bad-days'),
  speed: script('bench release'),
  // Debian 12 has no package of these two.
  clients: script('test:clients --optional gh-ost --optional Connector/Python'),
  applications: script('test:applications'),
  pools: script('test:pools'),
  compose: ['node', 'test/deploy/compose.ts'],
  systemd: ['node', 'test/deploy/systemd.ts'],
  manual: ['node', 'test/deploy/manual/run.ts'],
  'production-page': ['node', 'test/deploy/manual/production.ts'],
  'audit-page': ['node', 'test/deploy/manual/audit-log.ts'],
  'encrypted-volume': ['node', 'test/deploy/manual/encrypted-volume.ts'],
  'two-sites': ['node', 'test/deploy/sites.ts'],
  alerts: script('test:alerts'),
  'kubernetes-faults': ['node', 'test/deploy/kubernetes/run.ts', 'faults'],
  'kubernetes-changes': ['node', 'test/deploy/kubernetes/run.ts', 'changes'],
  'kubernetes-primary': ['node', 'test/deploy/kubernetes/run.ts', 'primary'],
  'kubernetes-lifecycle': ['node', 'test/deploy/kubernetes/run.ts', 'lifecycle'],
  'power-cuts': load('power-cuts/run'),
  'log-power-cuts': load('log-power-cuts'),
  'following-backup': load('backup-faults'),
  'during-copies': load('during-copies'),
  'backup-memory': load('backup-memory'),
  flink: load('flink/run'),
  'flow-control': load('flow'),
  'large-changes': load('changes'),
  'large-transactions': load('large'),
  'log-files': load('log-files'),
  'many-sessions-and-tables': load('many'),
  moves: load('moves'),
  'many-accounts': load('many-accounts'),
  outcomes: load('outcomes'),
  'planned-stop': load('planned-stop'),
  'rolling-restart': load('rolling-restart'),
  seeding: load('seeding'),
  'small-disks': load('small-disks'),
  soak: load('soak/run'),
  witness: load('witness'),
};
