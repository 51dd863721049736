import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationalError } from '../base/errors.ts';
import { codeText } from '../bench/core/measured-code.ts';
import { sectionOf } from '../bench/core/page-section.ts';
import { comparisonsOf, tablesOn } from '../bench/core/page-tables.ts';
import { headlinePage, notMeasured, resultPagePaths } from '../bench/core/result-pages.ts';
import { readResult, type StoredResult } from '../bench/stored-results.ts';

// Finds figures of the benchmark that must not be in a release.

const resultsPath = 'bench/results';

interface Fault {
  /** The comparison that must run. */
  readonly comparison: string;
  readonly text: string;
}

/** Throws RELEASE_FIGURES with every fault, and with the commands that correct them. */
export async function requireOwnFigures(checkout: string, version: string): Promise<void> {
  const faults = [...(await headlineFaults(checkout, version)), ...(await emptyTables(checkout))];
  if (faults.length === 0) return;
  const lines = [
    ...faults.map(({ text }) => text),
    'Commit all changes of the code. Then run this on an idle machine, and commit what it writes:',
    ...new Set(faults.map(({ comparison }) => `  ${commandFor(comparison)}`)),
    'To build a package for your own use instead, choose it with --format or --arch.',
  ];
  throw new OperationalError('RELEASE_FIGURES', lines.join('\n'));
}

async function headlineFaults(checkout: string, version: string): Promise<readonly Fault[]> {
  const page = await readFile(join(checkout, headlinePage), 'utf8');
  const faults: Fault[] = [];
  for (const comparison of new Set(tablesOn(page).flatMap(comparisonsOf))) {
    const reason = reasonAgainst(
      await readResult(join(checkout, resultsPath), comparison),
      version,
    );
    if (reason === null) continue;
    const text = `${headlinePage} shows ${resultsPath}/${comparison}.json, which ${reason}.`;
    faults.push({ comparison, text });
  }
  return faults;
}

function reasonAgainst(result: StoredResult | null, version: string): string | null {
  if (result === null) return 'does not exist';
  const { binraft } = result;
  if (binraft.version !== version) return `was measured with ${codeText(binraft)}, not ${version}`;
  return binraft.isChanged ? 'was measured on a checkout with uncommitted changes' : null;
}

async function emptyTables(checkout: string): Promise<readonly Fault[]> {
  const faults: Fault[] = [];
  for (const path of resultPagePaths) {
    const page = await readFile(join(checkout, path), 'utf8');
    for (const { name, comparison } of tablesOn(page)) {
      if (sectionOf(page, name) !== notMeasured) continue;
      faults.push({ comparison, text: `The table ${name} in ${path} says "${notMeasured}"` });
    }
  }
  return faults;
}

/** Without `--out`, a run of `release` alone leaves the pages as they are. */
function commandFor(comparison: string): string {
  return `npm run bench -- ${comparison}${comparison === 'release' ? ` --out ${resultsPath}` : ''}`;
}
