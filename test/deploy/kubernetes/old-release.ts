import { mkdirSync, writeFileSync } from 'node:fs';
import { addReleasedDriver } from '../../support/released-program.ts';
import { checkout, run } from '../box.ts';
import { docker } from '../docker.ts';

// Version 0.5.0 from the Git history, which runs from its source with today's dependencies.

const directory = '/var/lib/old-release';
export const oldChart: string = `${directory}/deploy/chart`;
export const oldTag = 'old';

/** Returns the name of the image. */
export async function buildOldImage(): Promise<string> {
  const image = `localhost/binraft:${oldTag}`;
  mkdirSync(directory);
  const unpack = 'git -C "$0" archive 98e7e00 | tar -x -C "$1" --exclude=test --exclude=docs';
  await run(['bash', '-o', 'pipefail', '-c', unpack, checkout, directory]);
  addReleasedDriver(directory);
  const recipe = `FROM binraft
    USER 0
    COPY . /opt/old
    RUN ln -s /opt/binraft/node_modules /opt && rm /usr/local/bin/binraft \\
     && printf '#!/bin/sh\\nexec /opt/node_modules/node/bin/node /opt/old/cli/main.ts "$@"\\n' > /usr/local/bin/binraft \\
     && chmod +x /usr/local/bin/binraft
    USER 999:999`;
  writeFileSync(`${directory}/Dockerfile`, recipe);
  await run(['rm', '-f', `${directory}/.dockerignore`]);
  await docker('build', '--network=none', `--tag=${image}`, directory);
  return image;
}
