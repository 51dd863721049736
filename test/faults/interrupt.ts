import { interruptRun, laterPoints, startUpPoints } from './interrupted-run.ts';

// `node test/faults/interrupt.ts` interrupts real runs at each known point. It exits with status 1
// if one of them leaves something behind.

const basePort = 26_500;

for (const point of [...startUpPoints(basePort), ...laterPoints(basePort)]) {
  const { status, signal, remains } = await interruptRun(point);
  const left = remains.length === 0 ? 'nothing is left' : `LEFT: ${remains.join(', ')}`;
  process.stdout.write(`${point.name}: ended with ${signal ?? status}; ${left}\n`);
  if (remains.length > 0) process.exitCode = 1;
}
