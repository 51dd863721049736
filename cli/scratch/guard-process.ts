import { once } from 'node:events';
import { removeScratchDirectory } from './scratch-directory.ts';

// `node guard-process.ts DIRECTORY` removes a scratch cluster when the command that started it has
// died. A paused node cannot notice that by itself.

process.stdin.resume();
await once(process.stdin, 'close');
await removeScratchDirectory(process.argv[2] ?? '');
