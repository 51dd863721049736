export interface FileResult {
  readonly path: string;
  /** Includes its imports, and the start and the end of its servers. */
  readonly wallMs: number;
  /** Includes all processes that it started. */
  readonly processorMs: number;
}

export interface StageOutcome {
  readonly passed: number;
  /** The names of the failed tests. */
  readonly failed: readonly string[];
  readonly skipped: readonly string[];
  readonly files: readonly FileResult[];
}

export interface StageResult extends StageOutcome {
  readonly name: string;
  readonly wallMs: number;
  /** How busy the processors of the machine were meanwhile, from 0 to 1. */
  readonly busyShare: number;
}

export interface RunResult {
  readonly stages: readonly StageResult[];
  /** The names of the stages that were left out after a failure. */
  readonly notRun: readonly string[];
  readonly wallMs: number;
}

const slowestShown = 10;

/** What a run prints at its end. The last line is `N passed, N failed`. */
export function summaryText({ stages, notRun, wallMs }: RunResult): string {
  const files = stages.flatMap((stage) => stage.files);
  const slowest = files.toSorted((one, other) => other.wallMs - one.wallMs).slice(0, slowestShown);
  const passed = stages.reduce((sum, stage) => sum + stage.passed, 0);
  const failed = stages.flatMap((stage) => stage.failed);
  const skipped = stages.flatMap((stage) => stage.skipped);
  return [
    section('Slowest files: wall time, and processor time', slowest.map(fileRow)),
    section('Stages', stageTable(stages, wallMs)),
    section('Not run, because an earlier stage failed', notRun),
    section('Skipped', skipped),
    section('Failed', failed),
    `\n${passed} passed, ${failed.length} failed\n`,
  ].join('');
}

function fileRow({ path, wallMs, processorMs }: FileResult): string {
  return [...[wallMs, processorMs].map((ms) => clockText(ms).padStart(5)), path].join('  ');
}

function stageTable(stages: readonly StageResult[], wallMs: number): readonly string[] {
  const rows = [
    ['', 'time', 'CPU busy', 'passed', 'failed', 'skipped'],
    ...stages.map((stage) => [
      stage.name,
      clockText(stage.wallMs),
      `${Math.round(stage.busyShare * 100)}%`,
      ...[stage.passed, stage.failed.length, stage.skipped.length].map(String),
    ]),
    ['whole run', clockText(wallMs)],
  ];
  const nameWidth = Math.max(...rows.map(([name = '']) => name.length));
  return rows.map(
    ([name = '', ...cells]) =>
      name.padEnd(nameWidth) + cells.map((cell) => cell.padStart(10)).join(''),
  );
}

function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `\n${title}\n${lines.map((line) => `  ${line}\n`).join('')}`;
}

/** Minutes and seconds, such as `3:07`. */
function clockText(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}
