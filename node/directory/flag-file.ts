import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { replaceFile, syncDirectory } from '../../base/durable-files.ts';
import { dataPath } from './layout.ts';

/** The content of each file, for a person who finds it. */
const texts = {
  drained: 'This node is drained: see `binraft undrain`.\n',
  discarding: 'The data in this directory is incomplete. The next start of the node deletes it.\n',
  administratorLocked: "The administrator's account is locked or dropped in MySQL.\n",
} as const;

/** A file whose existence keeps one fact over a restart. */
export interface FlagFile {
  readonly wasSetAtStart: boolean;
  write(isSet: boolean): Promise<void>;
}

export function openFlagFile(dataDirectory: string, name: keyof typeof texts): FlagFile {
  const path = dataPath(dataDirectory, name);
  return {
    wasSetAtStart: existsSync(path),
    async write(isSet: boolean): Promise<void> {
      if (isSet) return await replaceFile(path, texts[name]);
      await rm(path, { force: true });
      await syncDirectory(dataDirectory);
    },
  };
}
