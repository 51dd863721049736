import { SystemClock } from '../../base/clock.ts';
import { queueStandardStreams } from '../../base/queued-output.ts';
import { createLogger } from '../../cli/node/pino-logger.ts';

// Logs 3000 lines of 1 KB, tells its parent, and exits with status 7 when the parent answers.

const logger = createLogger('info', {}, queueStandardStreams(new SystemClock()));
for (let number = 0; number < 3000; number += 1) {
  logger.info('node-open', { number, padding: 'x'.repeat(1000) });
  process.stderr.write(`${'x'.repeat(1000)}\n`);
}
process.send?.('logged');
process.on('message', () => {
  logger.info('node-closed');
  process.exit(7);
});
