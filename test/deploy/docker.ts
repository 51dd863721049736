import type { ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { eventually } from '../support/eventually.ts';
import { boxPaths, run, startDaemon } from './box.ts';

// Builds deploy/Dockerfile, unchanged, in a box. A box reaches no registry, so the base images are
// stand-ins made from Debian. They are kept between runs.

/**
 * An image that has only Debian. Its command waits and reaps orphans, like the pause image of
 * Kubernetes.
 */
export const pauseImage = 'localhost/pause:1';

export interface StandIn {
  readonly tag: string;
  readonly from: string;
  /** The files that the script finds in /in, by their names there. */
  readonly inputs: Readonly<Record<string, string>>;
  readonly script: string;
  readonly instruction: string;
}

const wrap = String.raw`wrap() {
  printf '#!/bin/sh\nexec /usr/local/mysql/bin/%s "$@"\n' "$(basename "$1")" > "$1"; chmod +x "$1"
}`;

/** Removes libatomic, and adds a `microdnf` that can install only that library. */
const withoutLibatomic = String.raw`mkdir /var/cache/libatomic
  mv /usr/lib/*/libatomic.so.* /var/cache/libatomic; ldconfig
  printf '%s\n' '#!/bin/sh' 'case "$*" in' '"clean all") ;;' \
    '"install -y libatomic") cp -a /var/cache/libatomic/* /usr/lib && ldconfig ;;' \
    '*) exit 1 ;;' esac > /usr/bin/microdnf
  chmod +x /usr/bin/microdnf`;

/** Like the real images, these have only a few of MySQL's programs on the path, and no `ps`. */
const mysqlImages: readonly StandIn[] = [
  {
    tag: 'mysql:8.4.11',
    from: pauseImage,
    inputs: { mysql: boxPaths.mysql },
    script: `${wrap}
      mkdir /usr/local/mysql; cp -a /in/mysql/bin /in/mysql/lib /in/mysql/share /usr/local/mysql
      for program in sbin/mysqld bin/mysql bin/mysqldump bin/mysql_tzinfo_to_sql; do wrap /usr/$program; done
      rm /bin/ps /bin/ip
      ${withoutLibatomic}
      groupadd -o -g 999 mysql; useradd -o -r -u 999 -g 999 mysql`,
    instruction: 'VOLUME /var/lib/mysql',
  },
  {
    tag: 'mysql:9.7',
    from: 'mysql:8.4.11',
    inputs: {},
    script: `${wrap}
      mkdir -p /usr/libexec/mysqlsh; wrap /usr/libexec/mysqlsh/mysqlbinlog`,
    instruction: 'CMD ["mysqld"]',
  },
];

/** Starts dockerd without containers or volumes, and builds the image `binraft`. */
export async function startDocker(options: readonly string[] = []): Promise<ChildProcess> {
  process.stdout.write('Building the image\n');
  const settings = { 'data-root': '/var/cache/docker', 'init-path': '/usr/bin/tini-static' };
  writeFileSync('/run/dockerd.json', JSON.stringify(settings));
  const daemon = startDaemon(['dockerd', '--config-file=/run/dockerd.json', ...options]);
  const left = await eventually(() => docker('ps', '--all', '--quiet'), 'dockerd answers');
  if (left !== '') await docker('rm', '--force', ...left.split('\n'));

  if ((await docker('images', '--quiet', pauseImage)) === '') {
    const script =
      'tar -c -C "$0" . -C /usr/bin ./tini-static | docker import --change "$1" - "$2"';
    const command = 'CMD ["/tini-static", "sleep", "infinity"]';
    await run(['bash', '-o', 'pipefail', '-c', script, boxPaths.debianRoot, command, pauseImage]);
  }
  for (const image of mysqlImages) await buildStandIn(image);
  const context = `${boxPaths.release}/image`;
  const output = await docker('build', '--network=none', '--tag=binraft', context);
  writeFileSync('/var/log/docker-build.log', output);
  await docker('system', 'prune', '--force', '--volumes');
  return daemon;
}

export function docker(...args: readonly string[]): Promise<string> {
  return run(['docker', ...args]);
}

export async function buildStandIn({
  tag,
  from,
  inputs,
  script,
  instruction,
}: StandIn): Promise<void> {
  const parent = await docker('images', '--quiet', from);
  const label = `recipe=${digestOf(parent + script + instruction)}`;
  if ((await docker('images', '--quiet', `--filter=label=${label}`, tag)) !== '') return;
  const volumes = Object.entries(inputs).map(([name, path]) => `--volume=${path}:/in/${name}:ro`);
  await docker('run', '--name=layer', '--network=none', ...volumes, from, 'sh', '-ec', script);
  await docker('commit', `--change=${instruction}`, `--change=LABEL ${label}`, 'layer', tag);
  await docker('rm', 'layer');
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
