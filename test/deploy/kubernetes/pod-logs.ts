import { globSync, link, mkdirSync } from 'node:fs';

/** The kubelet deletes the log of a deleted pod. A hard link keeps it, in /var/log/kept. */
export function keepPodLogs(): void {
  mkdirSync('/var/log/kept');
  setInterval(() => {
    // The link fails if it exists, or if the log has just been deleted.
    for (const path of globSync('*/*/*.log', { cwd: '/var/log/pods' }))
      link(`/var/log/pods/${path}`, `/var/log/kept/${path.replaceAll('/', '_')}`, () => undefined);
  }, 2000);
}
