import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse, stringify } from 'yaml';
import { eventually } from './eventually.ts';
import { lowPort } from './low-port.ts';

export const hasPrometheus: boolean = ['prometheus', 'promtool'].every(
  (program) => spawnSync(program, ['--version']).status === 0,
);

export const noPrometheus =
  'prometheus and promtool are not on PATH (Debian: apt-get install prometheus)';

export const alertRulesPath: string = fileURLToPath(
  new URL('../../deploy/prometheus-alerts.yaml', import.meta.url),
);

export interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly manual: string };
}

/** The shipped rules. Each duration in them is cut to `secondsMax`. */
export function alertRules(secondsMax = Infinity): AlertRule[] {
  const text = readFileSync(alertRulesPath, 'utf8').replaceAll(
    /(?<=for: |\[|m:)(\d+)([ms])\b/g,
    (_, count, unit) => `${Math.min(Number(count) * (unit === 'm' ? 60 : 1), secondsMax)}s`,
  );
  return parse(text).groups[0].rules;
}

/** Every query of the shipped dashboard, for the job `binraft`. */
export function dashboardQueries(): string[] {
  const path = new URL('../../deploy/grafana-dashboard.json', import.meta.url);
  const { panels } = JSON.parse(readFileSync(path, 'utf8')) as {
    readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
  };
  return panels
    .flatMap(({ targets }) => targets)
    .map(({ expr }) => expr.replaceAll('$job', 'binraft').replaceAll('$__rate_interval', '1m'));
}

/** A real Prometheus on loopback that scrapes admin ports and evaluates the rules every second. */
export class Prometheus implements AsyncDisposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'binraft-prometheus-'));
  readonly #address: string;
  readonly #child: ChildProcess;

  static async start(targets: readonly string[], secondsMax = Infinity): Promise<Prometheus> {
    const prometheus = new Prometheus(await lowPort(), targets, secondsMax);
    await eventually(async () => {
      const scraped = await prometheus.query('up == 1');
      return scraped.length === targets.length || null;
    }, 'Prometheus has scraped all nodes');
    return prometheus;
  }

  private constructor(port: number, targets: readonly string[], secondsMax: number) {
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yaml'],
      scrape_configs: [{ job_name: 'binraft', static_configs: [{ targets }] }],
    };
    const groups = [{ name: 'binraft', rules: alertRules(secondsMax) }];
    writeFileSync(join(this.#directory, 'prometheus.yml'), stringify(config));
    writeFileSync(join(this.#directory, 'rules.yaml'), stringify({ groups }));
    this.#address = `127.0.0.1:${port}`;
    const args = [
      '--config.file=prometheus.yml',
      '--storage.tsdb.path=data',
      `--web.listen-address=${this.#address}`,
    ];
    this.#child = spawn('prometheus', args, { cwd: this.#directory, stdio: 'ignore' });
  }

  /** The labels of each series that a query returns. Rejects if the query is invalid. */
  async query(expression: string): Promise<readonly Readonly<Record<string, string>>[]> {
    const url = `http://${this.#address}/api/v1/query?query=${encodeURIComponent(expression)}`;
    const { data, error } = (await (await fetch(url)).json()) as {
      readonly data?: { readonly result: readonly { readonly metric: Record<string, string> }[] };
      readonly error?: string;
    };
    if (data === undefined) throw new Error(`${expression}: ${error}`);
    return data.result.map(({ metric }) => metric);
  }

  /** The names of the alerts that fire now, or that have fired in the last `seconds`. */
  async firing(seconds = 0): Promise<string[]> {
    const alerts = 'ALERTS{alertstate="firing"}';
    const found = await this.query(
      seconds === 0 ? alerts : `last_over_time(${alerts}[${seconds}s])`,
    );
    return [...new Set(found.map(({ alertname = '' }) => alertname))].sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
