import { runClient } from '../../../cli/fault-test/load/run-client.ts';
import { allWorkloads } from './workloads/registry.ts';

// The client program of `npm run test:faults`.

runClient(allWorkloads);
