import { cpSync, writeFileSync } from 'node:fs';
import { boxPaths } from '../box.ts';
import { docker } from '../docker.ts';

// The last release, as its npm package installs it, on the Node of today's image.

const directory = '/var/lib/old-release';
export const oldChart: string = `${boxPaths.lastRelease}/deploy/chart`;
export const oldTag = 'old';

/** Returns the name of the image. */
export async function buildOldImage(): Promise<string> {
  const image = `localhost/binraft:${oldTag}`;
  const installed = `${boxPaths.lastRelease}/installed/lib/node_modules/binraft`;
  cpSync(installed, directory, { recursive: true, verbatimSymlinks: true });
  const recipe = `FROM binraft
    USER 0
    COPY . /opt/old
    RUN ln -s "$(find /opt/binraft/ -type f -name node)" /usr/local/bin/node \\
     && ln -sf /opt/old/cli/binraft.sh /usr/local/bin/binraft
    USER 999:999`;
  writeFileSync(`${directory}/Dockerfile`, recipe);
  await docker('build', '--network=none', `--tag=${image}`, directory);
  return image;
}
