import { renderTable } from '../../../cli/text/table.ts';
import { type Row, rounded, type Sample, switchoverLoad, type Verdict } from './judge.ts';

/** Smaller files are left out of the table unless they are a finding. */
const shownMiBMin = 0.02;

export function progressLine({ seconds, loads, readings }: Sample, diskMiB: number): string {
  const done = (prefix: string): number =>
    Object.entries(loads).reduce(
      (sum, [name, n]) => sum + (name.startsWith(prefix) ? n.done : 0),
      0,
    );
  const memory = ['node', 'mysqld', 'backup'].map((program) => {
    const own = readings.filter((r) => r.owner.endsWith(` ${program}`) && r.what === 'private MiB');
    return `${program} ${own.map(({ value }) => String(value).padStart(3)).join(' ')}`;
  });
  return [
    `${String(Math.round(seconds / 60)).padStart(3)} min`,
    `${String(done('transactions')).padStart(8)} tx`,
    `${String(done('connections')).padStart(6)} connections`,
    `${String(done('logins')).padStart(5)} failed logins`,
    `${String(done(switchoverLoad)).padStart(3)} switchovers`,
    `private MiB: ${memory.join(', ')}`,
    `disk ${diskMiB.toFixed(0)} MiB`,
  ].join('  ');
}

export function tables(samples: readonly Sample[], { rows }: Verdict): string {
  const figures = ['2nd quarter', '4th quarter', 'peak', 'allowed', ''];
  const processes = rows.filter(({ role }) => role !== '');
  const files = rows.filter(
    ({ role, span, peak, finding }) =>
      role === '' && (finding !== null || (span === 'whole run' && peak >= shownMiBMin)),
  );
  const loads = Object.entries(samples.at(-1)?.loads ?? {});
  return [
    table(
      ['process', 'what', 'role', 'span', ...figures],
      processes.map((row) => [row.owner, row.what, row.role, row.span, ...figuresOf(row)]),
    ),
    table(
      ['directory', 'what', ...figures],
      files.map((row) => [row.owner, row.what, ...figuresOf(row)]),
    ),
    table(
      ['load', 'done', 'errors'],
      loads.map(([name, { done, errors }]) => [name, String(done), String(errors)]),
    ),
  ].join('\n\n');
}

function figuresOf({ before, after, peak, allowed, finding }: Row): string[] {
  return [...[before, after, peak, allowed].map(rounded), finding === null ? '' : 'FINDING'];
}

function table(headers: readonly string[], rows: readonly (readonly string[])[]): string {
  return renderTable(headers, rows, { colours: false });
}
