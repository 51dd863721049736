import { once } from 'node:events';
import { SystemClock } from '../../../base/clock.ts';
import { runNode } from '../../../cli/node/run-node.ts';
import { readNodeConfig } from '../../../node/config/config.ts';

// `binraft node`, but it loads its code first and touches its data directory only after a line on
// standard input. Loading is most of a start, and so it can happen before the power cut.

const [configFile = ''] = process.argv.slice(2);
await once(process.stdin, 'data');
await runNode(
  {
    config: readNodeConfig(configFile),
    configFile,
    checkConfig: () => Promise.resolve(),
    clock: new SystemClock(),
    terminal: null,
  },
  new AbortController().signal,
);
