import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '../../support/eventually.ts';
import { boxAddress, boxHostname, boxPaths, run, startDaemon } from '../box.ts';
import { docker, pauseImage, startDocker } from '../docker.ts';
import { apply, kubectl } from './kubectl.ts';
import { buildOldImage } from './old-release.ts';

// A Kubernetes of one host in a box, with a real kubelet. Its namespace `default` enforces the
// restricted pod security profile.

const directory = '/var/lib/.kube';
const kubeconfig = `--kubeconfig=${directory}/config`;
const [key, certificate] = [`${directory}/key`, `${directory}/certificate`];
const podNetwork = '10.244.0.0/24';
const serviceNetwork = '10.96.0.0/24';
const apiServiceAddress = '10.96.0.1';
const daemons: { apiServer?: ChildProcess; kubelet?: ChildProcess } = {};
/** There is no provisioner, so each volume is claimed only once. */
const volumeCount = 40;

/** Builds binraft's image under this name, and returns when pods can be created. */
export async function startKubernetes(image: string): Promise<void> {
  const dockerd = await startDocker(['--bridge=none', '--iptables=false']);
  process.stdout.write('Starting Kubernetes\n');
  await Promise.all([startContainerd(image), startControlPlane()]);
  dockerd.kill();
  await startHost();
  await apply(Array.from({ length: volumeCount }, (_, at) => createVolume(`volume-${at}`)));
  await kubectl('label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=restricted');
  await eventually(() => kubectl('get', 'serviceaccount', 'default'), 'the controllers run');
  const ready = ['wait', '--for=condition=Ready', `node/${boxHostname}`];
  await eventually(() => kubectl(...ready), 'the kubelet is ready');
}

/** Kills the API server, and starts it again after `work`. */
export async function withoutApiServer(work: () => Promise<void>): Promise<void> {
  const { apiServer } = daemons;
  assert(apiServer);
  apiServer.ref();
  apiServer.kill('SIGKILL');
  await once(apiServer, 'exit');
  try {
    await work();
  } finally {
    await startApiServer();
  }
}

/** The containers keep running, but none is restarted, and nobody reports on them. */
export async function withoutKubelet(work: () => Promise<void>): Promise<void> {
  daemons.kubelet?.kill('SIGSTOP');
  await work().finally(() => daemons.kubelet?.kill('SIGCONT'));
}

/** CoreDNS keeps its answers for 30 seconds, as in many clusters, and forwards no question. */
export function startDns(): ChildProcess {
  const corefile = `cluster.local:53 {
      kubernetes {
        kubeconfig ${directory}/config box
        ttl 30
      }
      cache 30
    }
    .:53 {
      template ANY ANY {
        rcode NXDOMAIN
      }
    }`;
  return startDaemon(['coredns', '-conf', write('Corefile', corefile)]);
}

/** Writes a new key, and a self-signed certificate for one name, such as `DNS:db`. */
export async function createCertificate(
  keyFile: string,
  file: string,
  name: string,
): Promise<void> {
  await run([
    ...['openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=box'],
    ...['-keyout', keyFile, '-out', file, '-addext', `subjectAltName=${name}`],
  ]);
}

async function startContainerd(image: string): Promise<void> {
  const ipam = { type: 'host-local', subnet: podNetwork, routes: [{ dst: serviceNetwork }] };
  const plugins = [{ type: 'bridge', bridge: 'pods', isGateway: true, hairpinMode: true, ipam }];
  const network = write('cni/pods.conflist', { cniVersion: '1.0.0', name: 'pods', plugins });
  const settings = `version = 2
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${pauseImage}"
    restrict_oom_score_adj = true
    disable_apparmor = true
    cni = { bin_dir = "${boxPaths.networkPlugins}", conf_dir = "${dirname(network)}" }`;
  startDaemon(['containerd', '--config', write('containerd.toml', settings)]);
  await eventually(() => run(['ctr', 'version']), 'containerd answers');
  await docker('tag', 'binraft', image);
  const copy = 'docker save "$@" | ctr --namespace=k8s.io images import -';
  await run(['sh', '-c', copy, 'copy', pauseImage, image, await buildOldImage()]);
}

/** All components share one certificate and one token, because nothing else can connect. */
async function startControlPlane(): Promise<void> {
  const token = randomUUID();
  const cluster = { server: `https://${boxAddress}:6443`, 'certificate-authority': certificate };
  write('config', {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'box',
    clusters: [{ name: 'box', cluster }],
    users: [{ name: 'box', user: { token } }],
    contexts: [{ name: 'box', context: { cluster: 'box', user: 'box' } }],
  });
  await createCertificate(key, certificate, `IP:${boxAddress},IP:${apiServiceAddress}`);
  startDaemon(['etcd', '--unsafe-no-fsync']);
  write('tokens', `${token},admin,admin,system:masters`);
  await startApiServer();
  const alone = [kubeconfig, '--leader-elect=false', '--secure-port=0'];
  startDaemon(['kube-scheduler', ...alone]);
  startDaemon([
    ...['kube-controller-manager', ...alone, `--flex-volume-plugin-dir=${directory}/plugins`],
    ...[`--service-account-private-key-file=${key}`, `--root-ca-file=${certificate}`],
  ]);
}

async function startApiServer(): Promise<void> {
  daemons.apiServer = startDaemon([
    'kube-apiserver',
    '--etcd-servers=http://127.0.0.1:2379',
    `--advertise-address=${boxAddress}`,
    `--tls-cert-file=${certificate}`,
    `--tls-private-key-file=${key}`,
    `--token-auth-file=${directory}/tokens`,
    '--authorization-mode=RBAC',
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    '--service-account-issuer=https://box',
    `--service-cluster-ip-range=${serviceNetwork}`,
  ]);
  await eventually(() => kubectl('get', '--raw=/readyz'), 'the API server is ready');
}

async function startHost(): Promise<void> {
  const settings = write('kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [boxAddress],
    clusterDomain: 'cluster.local',
    failCgroupV1: false,
    failSwapOn: false,
    oomScoreAdj: 0,
    imageGCHighThresholdPercent: 100,
    evictionHard: { 'nodefs.available': '1%' },
    volumePluginDir: `${directory}/plugins`,
  });
  const options = [kubeconfig, `--config=${settings}`, `--node-ip=${boxAddress}`];
  daemons.kubelet = startDaemon(['kubelet', ...options]);
  await run(['ip', 'route', 'add', serviceNetwork, 'dev', 'pods']);
  startDaemon([
    ...['kube-proxy', kubeconfig, '--proxy-mode=nftables', `--cluster-cidr=${podNetwork}`],
    // This leaves the size of the machine's connection table alone.
    '--conntrack-max-per-core=0',
  ]);
}

function createVolume(name: string): object {
  const path = `/var/lib/volumes/${name}`;
  mkdirSync(join(path, 'lost+found'), { recursive: true });
  const anyHost = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      capacity: { storage: '100Gi' },
      accessModes: ['ReadWriteOnce'],
      local: { path },
      nodeAffinity: { required: { nodeSelectorTerms: [anyHost] } },
    },
  };
}

/** Writes a configuration file, and returns its path. */
function write(name: string, content: string | object): string {
  const path = join(directory, name);
  mkdirSync(dirname(path), { recursive: true });
  const text = typeof content === 'string' ? content : JSON.stringify(content);
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}
