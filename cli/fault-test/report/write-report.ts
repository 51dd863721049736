import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CheckedRun } from '../checks/check-run.ts';
import { reportPage } from './page.ts';
import { verdictsJson } from './verdicts-json.ts';

export interface WrittenReport {
  readonly page: string;
  readonly verdicts: string;
}

/** Writes `report.html` and `verdicts.json` into a directory. */
export async function writeReport(
  run: CheckedRun,
  options: {
    readonly out: string;
    /** A one-line description of the run. */
    readonly title: string;
    /** The options that repeat the run. */
    readonly about: object;
    /** Further fields of `verdicts.json`. */
    readonly more?: object;
  },
): Promise<WrittenReport> {
  const page = join(options.out, 'report.html');
  const verdicts = join(options.out, 'verdicts.json');
  await writeFile(page, reportPage(run, options.title));
  await writeFile(verdicts, verdictsJson(run, options.about, options.more));
  return { page, verdicts };
}
