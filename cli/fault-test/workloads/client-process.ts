import { runClient } from '../load/run-client.ts';
import { linearizablePrefix } from './prefix.ts';
import { standardWorkloads } from './standard.ts';

// The client program of `binraft fault-test`.

runClient([...standardWorkloads, linearizablePrefix]);
