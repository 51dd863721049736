import { appendFileSync, mkdirSync } from 'node:fs';
import { constants } from 'node:os';
import { join, resolve } from 'node:path';
import { runTestPlan } from './run-plan.ts';
import { plans } from './stages.ts';
import { summaryText } from './summary.ts';

// `npm test`, `npm run test:quick` and `npm run test:long`.

const [name = '', ...surplus] = process.argv.slice(2);
const plan = plans[name];
if (plan === undefined || surplus.length > 0) {
  process.stderr.write('This command takes no arguments. To run one file: npx vitest run FILE\n');
  process.exit(2);
}

// An exit, unlike death by a signal, also ends the stage that runs in the background.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => process.exit(128 + constants.signals[signal]));
}

const directory = resolve('test-results');
mkdirSync(directory, { recursive: true });
const result = await runTestPlan(plan, directory);
for (const finding of result.stages.flatMap((stage) => stage.findings)) {
  appendFileSync(join(directory, 'findings.log'), `${new Date().toISOString()} ${finding}\n`);
}
process.stdout.write(summaryText(result));
process.exitCode = result.stages.some(({ failed }) => failed > 0) ? 1 : 0;
