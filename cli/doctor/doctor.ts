import { resolve } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { counted } from '../../base/counted.ts';
import { allOwnAddresses } from '../../base/own-addresses.ts';
import type { PeerAccess } from '../../node/admin/client/peer-request.ts';
import { configOf, readNodeConfig } from '../../node/config/config.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { accessOfHost } from '../../node/config/host-access.ts';
import { withCurrentMembers } from '../../node/config/members-file.ts';
import { isWitness, ownMember } from '../../node/config/own-member.ts';
import { adminAddressOf } from '../../node/config/own-node.ts';
import { packageVersion } from '../../node/version.ts';
import { localNodeAt } from '../client/admin-client.ts';
import { dataDirectoryName, hostSettings, withFirstSizes } from '../setup/host-settings.ts';
import { sizesFor } from '../setup/sizing.ts';
import type { Terminal } from '../text/terminal.ts';
import { findConfigFaults } from './config-faults.ts';
import { evaluateHost, ok } from './evaluate-host.ts';
import {
  evaluateAccounts,
  evaluateAuditLogs,
  evaluateMember,
  evaluateOwnName,
} from './evaluate-members.ts';
import { type Finding, isFailed, renderFindings } from './finding.ts';
import { needsOf, readCapacity, readHostFacts } from './host-facts.ts';
import { askAllNodes, askOwnNode, readMemberFacts, resolveHost } from './member-facts.ts';

/**
 * `binraft doctor`: checks this host and its connections to the other nodes; without a `node.yaml`,
 * whether a node could run here. Returns the exit status.
 */
export async function runDoctor(
  configFile: string | null,
  { terminal, clock }: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<number> {
  const findings =
    configFile === null ? await examineWithoutConfig(clock) : await examineAll(configFile, clock);
  terminal.line(renderFindings(findings, { colours: terminal.hasColours }));
  return isFailed(findings) ? 1 : 0;
}

/** The configuration that `binraft init` would write here. */
function defaultNodeConfig(): NodeConfig {
  const plan = { clusterId: 'not-there-yet', hosts: ['127.0.0.1'], self: 0, listenHost: '0.0.0.0' };
  const sizes = sizesFor(readCapacity(resolve(dataDirectoryName)));
  return configOf(withFirstSizes(hostSettings(plan), sizes), resolve('node.yaml'));
}

/**
 * A node may run with a file in another place, as is usual in containers. That file is only named:
 * any local process could answer at the port, and the file says which mysqld to run.
 */
async function examineWithoutConfig(clock: Clock): Promise<readonly Finding[]> {
  const config = defaultNodeConfig();
  const running = await localNodeAt(adminAddressOf(config)).catch(() => null);
  const findings = await examineMachine(config, { clock, isRunning: running !== null });
  if (running === null) return findings;
  const found = `not found, but ${running.node} is running here`;
  const advice = `its settings and connections were not checked. Give --config ${running.files?.config ?? 'FILE'}, or set BINRAFT_CONFIG`;
  return [...findings, { check: 'node.yaml', verdict: 'warning', found, advice }];
}

async function examineAll(configFile: string, clock: Clock): Promise<readonly Finding[]> {
  const config = readNodeConfig(configFile);
  const access = await accessOfHost(config);
  const own = await askOwnNode(config, access);
  const nodes = own === null ? [] : await askAllNodes(config);
  return [
    ...(await examineHost(config, { clock, isRunning: own !== null })),
    // A second server would take memory and disk space from a node that may be in trouble.
    await examineSettings(configFile, own === null && !isWitness(config)),
    ...(await examineMembers(config, { clock, access, own })),
    ...evaluateAccounts(nodes),
    ...evaluateAuditLogs(nodes),
  ];
}

/** The checks of `binraft node --check`. */
async function examineSettings(configFile: string, startsServer: boolean): Promise<Finding> {
  const check = 'node.yaml';
  const terminal = { hasColours: false, line: () => undefined, progress: () => undefined };
  const { faults, warnings, isTried } = await findConfigFaults(configFile, {
    terminal,
    startsServer,
  });
  const advice = [...faults, ...warnings].join('; ');
  if (faults.length > 0)
    return { check, verdict: 'failed', found: counted(faults.length, 'fault'), advice };
  const found = isTried ? 'valid' : 'valid, not tried on MySQL';
  return warnings.length === 0 ? ok(check, found) : { check, verdict: 'warning', found, advice };
}

/** Checks that a node with this configuration can run here, at the address that other nodes use. */
export async function examineHost(
  config: NodeConfig,
  options: { readonly clock: Clock; readonly isRunning: boolean },
): Promise<readonly Finding[]> {
  const resolved = await resolveHost(ownMember(config).host);
  const addresses = { own: allOwnAddresses(), listenHost: config.listen.host };
  return [...(await examineMachine(config, options)), evaluateOwnName(resolved, addresses)];
}

async function examineMachine(
  config: NodeConfig,
  options: { readonly clock: Clock; readonly isRunning: boolean },
): Promise<readonly Finding[]> {
  const facts = await readHostFacts(config, options);
  return evaluateHost(facts, needsOf(config, facts));
}

async function examineMembers(
  config: NodeConfig,
  options: {
    readonly clock: Clock;
    readonly access: PeerAccess;
    readonly own: Awaited<ReturnType<typeof askOwnNode>>;
  },
): Promise<readonly Finding[]> {
  const { own } = options;
  const others = withCurrentMembers(config).members.filter(({ id }) => id !== config.node);
  const facts = await Promise.all(
    others.map((member) => readMemberFacts(member, { ...options, self: config.node })),
  );
  const ownFacts = {
    programVersion: packageVersion,
    mysqlVersion: own?.mysql.version ?? null,
    isRunning: own !== null,
  };
  return facts.flatMap((member) => evaluateMember(member, ownFacts));
}
