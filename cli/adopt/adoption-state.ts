import { readFile } from 'node:fs/promises';
import { decodeChecked, encodeChecked } from '../../base/checked-json.ts';
import { replaceFile } from '../../base/durable-files.ts';
import { exists } from '../../base/file-reader.ts';
import { dataPath } from '../../node/directory/layout.ts';
import type { ImportFinding } from '../import/core/findings.ts';
import type { SourcePosition } from '../import/core/source-position.ts';
import type { ConversionPlan } from './convert-copy.ts';
import type { CopyOrigin, SourceSurvey } from './source.ts';

/** The step that comes next, with the results of earlier ones that it needs. */
export type AdoptionStep =
  | { readonly step: 'copy' }
  | { readonly step: 'verify' | 'take-over' | 'recover'; readonly origin: CopyOrigin }
  | { readonly step: 'convert'; readonly origin: CopyOrigin; readonly plan: ConversionPlan | null }
  | {
      readonly step: 'found';
      readonly position: SourcePosition | null;
      readonly missing: readonly ImportFinding[];
    };

/** How far an adoption has come. It is durable before the step that it names begins. */
export interface AdoptionState {
  readonly source: string;
  readonly isTakenOver: boolean;
  readonly mysqlVersion: string;
  readonly survey: SourceSurvey;
  readonly next: AdoptionStep;
}

/** An adoption whose copy the user has removed begins again. */
export async function readAdoption(dataDirectory: string): Promise<AdoptionState | null> {
  const path = dataPath(dataDirectory, 'adoption');
  if (!(await exists(path))) return null;
  const state = decodeChecked(await readFile(path, 'utf8')) as AdoptionState;
  const hasCopy =
    state.next.step === 'found' || (await exists(dataPath(dataDirectory, 'restoring')));
  return hasCopy ? state : null;
}

export async function writeAdoption(dataDirectory: string, state: AdoptionState): Promise<void> {
  await replaceFile(dataPath(dataDirectory, 'adoption'), encodeChecked(state));
}
