import { interruptRun, laterMoments, startUpMoments } from './interrupted-run.ts';

// `node test/faults/interrupt.ts` interrupts real runs at each known point. It exits with status 1
// if one of them leaves something behind.

const basePort = 26_500;

for (const moment of [...startUpMoments(basePort), ...laterMoments(basePort)]) {
  const { status, signal, remains } = await interruptRun(moment);
  const left = remains.length === 0 ? 'nothing is left' : `LEFT: ${remains.join(', ')}`;
  process.stdout.write(`${moment.name}: ended with ${signal ?? status}; ${left}\n`);
  if (remains.length > 0) process.exitCode = 1;
}
