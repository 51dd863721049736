import { programPath } from '../../../base/program-path.ts';
import { spawnGuard } from '../../../cli/scratch/scratch-directory.ts';
import type { RunIdentity } from './run-identity.ts';

/** Removes the run's processes, namespaces and mounts if it dies. Returns how to dismiss it. */
export function startGuard({ name }: RunIdentity): () => void {
  return spawnGuard(programPath(import.meta.url, './guard-process'), name);
}
