import { backgroundTasks } from '../../base/background-tasks.ts';
import { messageOf } from '../../base/errors.ts';
import { type CheckReporting, RepeatedCheck } from '../../base/failing-checks.ts';
import type { ReadFile } from '../../base/file-reader.ts';
import type { Logger } from '../../base/logger.ts';
import { schedule } from '../../base/scheduler.ts';
import type { Validity } from '../../base/x509.ts';
import type { TlsIdentity } from '../../proxy/options.ts';
import type { NodeConfig } from '../config/config-schema.ts';
import type { ClusterSecrets } from '../config/secret-files.ts';
import type { World } from '../world.ts';
import type { AdminCredentials } from './admin-access.ts';
import { isRenewalDue, validityOf } from './certificate-life.ts';
import type { NodeCredentials } from './node-credentials.ts';
import { mayChange } from './secret-change.ts';
import { derivePassword } from './secrets.ts';
import { identityFiles } from './tls-identity.ts';

/** The certificates for clients and for nodes. Without an identity, clients get no TLS. */
export interface Certificates {
  readonly identity: TlsIdentity | null;
  readonly credentials: NodeCredentials;
}

/** Everything that was derived from the secrets at one time. */
interface Made extends Certificates, ClusterSecrets {
  readonly atMs: number;
  readonly validity: Validity | null;
  readonly secretCheck: string;
  /** Undefined unless a change of the secret is in progress. */
  readonly oldSecretCheck: string | undefined;
}

export interface OwnCertificatesOptions extends CheckReporting {
  readonly config: NodeConfig;
  readonly world: Pick<
    World,
    | 'clock'
    | 'isIdentityReplaced'
    | 'keepServerPassword'
    | 'nodeCredentials'
    | 'readAhead'
    | 'readSecrets'
    | 'secretCheck'
    | 'tlsIdentity'
  >;
  readonly logger: Logger;
}

/**
 * The certificates that this node shows to clients and to other nodes. They are replaced before
 * they expire and when the cluster secret changes, so callers must not cache them.
 */
export class OwnCertificates implements AdminCredentials {
  readonly #check: RepeatedCheck;
  readonly #options: OwnCertificatesOptions;
  readonly #first: string;
  #current: Made;
  #problem: string | null = null;
  #lastFailure: string | null = null;

  private constructor(options: OwnCertificatesOptions, first: Made) {
    this.#options = options;
    const { everyMs } = backgroundTasks.certificates;
    this.#check = new RepeatedCheck('the renewal of certificates', everyMs, {
      checks: options.checks,
      clock: options.world.clock,
    });
    this.#first = first.secret;
    this.#current = first;
  }

  /** FatalError CONFIG_INVALID when the secret cannot be read. */
  static async make(options: OwnCertificatesOptions): Promise<OwnCertificates> {
    const { config, world } = options;
    const secrets = world.readSecrets(config.accounts.clusterSecretFile);
    return new OwnCertificates(options, await make(options, secrets));
  }

  get secret(): string {
    return this.#current.secret;
  }

  get oldSecret(): string | null {
    return this.#current.oldSecret;
  }

  get identity(): TlsIdentity | null {
    return this.#current.identity;
  }

  /** That of the user's own certificate. Null for the cluster's, which the node renews itself. */
  get validity(): Validity | null {
    return this.#current.validity;
  }

  get credentials(): NodeCredentials {
    return this.#current.credentials;
  }

  /** The fields about the secret in this node's status. */
  get secretStatus(): {
    readonly secretCheck: string;
    readonly oldSecretCheck: string | undefined;
    readonly secretProblem: string | null;
  } {
    const { secretCheck, oldSecretCheck } = this.#current;
    return { secretCheck, oldSecretCheck, secretProblem: this.#problem };
  }

  /**
   * Renews the certificates until the returned function is called. Open connections are unaffected.
   */
  keepFresh(onRenewed: (certificates: Certificates) => void): () => void {
    const run = (): Promise<void> => this.#renewIfDue(onRenewed);
    const task = schedule(this.#options.world, 'certificates', { run });
    return () => void task.stop();
  }

  async #renewIfDue(onRenewed: (certificates: Certificates) => void): Promise<void> {
    const { config, logger, world } = this.#options;
    try {
      const path = config.accounts.clusterSecretFile;
      const read = await world.readAhead?.([path, `${path}.old`, ...identityFiles(config)]);
      const secrets = this.#readSecrets(read);
      const isChanged = !isSame(secrets, this.#current);
      const isDue =
        isRenewalDue(this.#current.atMs, world.clock.wallMs()) ||
        world.isIdentityReplaced?.(config, this.#current.identity, read) === true;
      if (!isChanged && !isDue) return this.#check.forget();
      const made = await make(this.#options, secrets);
      // The running mysqld keeps the password with which it was started.
      if (isChanged)
        await world.keepServerPassword?.(config, derivePassword(this.#first, 'mysqld'));
      this.#current = made;
      onRenewed(made);
      this.#lastFailure = null;
      this.#check.forget();
      logger.info('certificates-renewed', { isSecretChanged: isChanged });
    } catch (thrown) {
      // The current certificates stay valid for a month, and the next poll tries again.
      const reason = messageOf(thrown);
      if (reason !== this.#lastFailure) logger.error('certificates-not-renewed', { reason });
      this.#lastFailure = reason;
      this.#check.failed(reason);
    }
  }

  /** Reads the secrets from their files. Returns those in use if the files cannot replace them. */
  #readSecrets(read: ReadFile | undefined): ClusterSecrets {
    const { config, world } = this.#options;
    const path = config.accounts.clusterSecretFile;
    try {
      const found = world.readSecrets(path, read);
      if (mayChange(this.#current, found)) {
        this.#problem = null;
        return found;
      }
      this.#problem = `${path} has another secret, and ${path}.old does not have the one in use: the node keeps using that one, but would fail to restart`;
    } catch (thrown) {
      this.#problem = messageOf(thrown);
    }
    return this.#current;
  }
}

function isSame(left: ClusterSecrets, right: ClusterSecrets): boolean {
  return left.secret === right.secret && left.oldSecret === right.oldSecret;
}

/** Key derivation is slow, so all keys are derived in parallel. */
async function make(
  { config, world }: OwnCertificatesOptions,
  { secret, oldSecret }: ClusterSecrets,
): Promise<Made> {
  const secrets = { secret, oldSecret };
  const atMs = world.clock.wallMs();
  const checkOf = (one: string): Promise<string> => world.secretCheck(one, config.clusterId);
  const [identity = null, credentials, secretCheck, oldSecretCheck] = await Promise.all([
    world.tlsIdentity?.(config, secrets),
    world.nodeCredentials(config, secrets),
    checkOf(secret),
    oldSecret === null ? undefined : checkOf(oldSecret),
  ]);
  const validity = config.tls && identity && validityOf(identity.certificate);
  return { ...secrets, atMs, validity, identity, credentials, secretCheck, oldSecretCheck };
}
