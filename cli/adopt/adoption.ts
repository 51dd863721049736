import { mkdir, rm } from 'node:fs/promises';
import { replaceFile } from '../../base/durable-files.ts';
import { codeOf, messageOf } from '../../base/errors.ts';
import { ownAddresses } from '../../base/own-addresses.ts';
import { GtidSet } from '../../mysql-bridge/formats/binlog/gtid-set.ts';
import type { AppAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import { dataDirectoryOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import { verifyClone } from '../../mysql-bridge/storage/snapshot/write-copy.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { isClaimed } from '../../node/directory/data-directory.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { deriveUuid } from '../../node/identity/secrets.ts';
import { importedAccounts } from '../import/core/accounts.ts';
import { FindingList } from '../import/core/findings.ts';
import { hostFindings } from '../import/login-obstacles.ts';
import { moveSystemEvents } from '../import/move/events.ts';
import { importProgress } from '../import/progress.ts';
import type { ImportReport } from '../import/report.ts';
import { installFounder } from '../restore/found-cluster.ts';
import { refuseSecondFounding } from '../restore/one-founding.ts';
import type { Terminal } from '../text/terminal.ts';
import { type AdoptionState, type AdoptionStep, writeAdoption } from './adoption-state.ts';
import { computingOptions } from './computing-settings.ts';
import { convertAccounts, type FailedStep } from './convert-accounts.ts';
import {
  type ConversionPlan,
  openCopy,
  planConversion,
  recordAdoption,
  recoverCopy,
} from './convert-copy.ts';
import { isLinked, unlinkDataFiles } from './data-files.ts';
import { dataOptions, withoutDefaults } from './data-options.ts';
import { AdoptError, adoptRefused } from './errors.ts';
import { rebuildFulltext } from './fulltext-indexes.ts';
import type { PrivateServerOptions } from './private-server.ts';
import { removeServerState } from './server-state.ts';
import type { AdoptingHost, CopyOrigin, PhysicalSource } from './source.ts';
import { storeSettings } from './taken-settings.ts';

export interface AdoptionParts {
  readonly config: NodeConfig;
  /** The accounts of `node.yaml`, the administrator first. */
  readonly own: readonly [AppAccount, ...AppAccount[]];
  readonly source: PhysicalSource;
  readonly host: AdoptingHost;
  readonly report: ImportReport;
  readonly terminal: Terminal;
  /** Writes the options that the data needs into `node.yaml`. */
  configure(): void;
}

export type AdoptionResult = Extract<AdoptionStep, { step: 'found' }>;

const unknownZone: FailedStep = {
  what: 'setting time_zone',
  why: "the cluster has no name for the source's zone; load the time zones, and name it",
  statements: ["SET GLOBAL time_zone = 'NAME'"],
};

/** Takes the steps from a checked source to the first node. Each step can be repeated. */
export class Adoption {
  readonly #parts: AdoptionParts;
  /** No node starts while this directory exists. */
  readonly #directory: string;
  readonly #data: string;
  #state: AdoptionState;

  constructor(parts: AdoptionParts, state: AdoptionState) {
    this.#parts = parts;
    this.#state = state;
    this.#directory = dataPath(parts.config.dataDirectory, 'restoring');
    this.#data = dataDirectoryOf(this.#directory);
  }

  async run(): Promise<AdoptionResult> {
    try {
      for (let { next } = this.#state; ; next = await this.#take(next)) {
        await this.#record(next);
        if (next.step === 'found') return await this.#found(next);
      }
    } catch (thrown) {
      throw await this.#explain(thrown);
    }
  }

  async #take(next: AdoptionStep): Promise<AdoptionStep> {
    const { source, terminal } = this.#parts;
    const { survey, isTakenOver } = this.#state;
    switch (next.step) {
      case 'copy':
        terminal.line('… fetching the files');
        await mkdir(this.#directory, { recursive: true, mode: 0o700 });
        return {
          step: 'verify',
          origin: await source.copy(this.#data, survey, this.#progress('copying')),
        };
      case 'verify':
        terminal.line('… verifying the pages');
        await this.#verify();
        return { ...next, step: isTakenOver ? 'take-over' : 'recover' };
      case 'take-over':
        terminal.line(`… removing the files from ${source.name}`);
        if (await this.#isSourceWhole()) await source.confirm?.(survey);
        await unlinkDataFiles(source.name, this.#data);
        return { ...next, step: 'recover' };
      case 'recover':
        terminal.line('… starting MySQL on the files');
        await this.#recover();
        return { ...next, step: 'convert', plan: null };
      case 'convert':
        return await this.#convert(next.origin, next.plan);
      case 'found':
        return next;
    }
  }

  async #verify(): Promise<void> {
    const onBytes = this.#progress('verifying');
    let verified = 0;
    await verifyClone(this.#data, (bytes) => {
      verified += bytes;
      onBytes(verified);
    }).catch((thrown: unknown) => {
      if (codeOf(thrown) !== 'MYSQL_PAGE_DAMAGED') throw thrown;
      throw adoptRefused(
        `${messageOf(thrown)}; restore or rebuild that table at the source`,
        thrown,
      );
    });
  }

  async #recover(): Promise<void> {
    const findings = new FindingList();
    await recoverCopy(this.#server, findings);
    this.#parts.report.findings(findings.all, 'Cannot be adopted');
    if (findings.missingCount > 0)
      throw adoptRefused('the copy has the problems above, which the check did not see');
  }

  async #convert(origin: CopyOrigin, earlier: ConversionPlan | null): Promise<AdoptionResult> {
    const { config, own, source, host, report, terminal } = this.#parts;
    const findings = new FindingList();
    await using copy = await openCopy(this.#server);
    const { server } = copy;
    const known = {
      source,
      host,
      origin,
      survey: this.#state.survey,
      loadsZones: config.mysql.timeZones,
    };
    const plan = earlier ?? (await planConversion(server, known, findings));
    await this.#record({ step: 'convert', origin, plan });
    terminal.line('… converting accounts and stored programs');
    await removeServerState((sql) => server.query(sql));
    const failed = [
      ...(await convertAccounts(server, plan, { own, clock: host.clock }, findings)),
      ...(plan.usualZone === null ? [unknownZone] : []),
    ];
    const { time_zone: _, ...settings } = this.#state.survey.taken?.settings ?? {};
    const zone = plan.usualZone && { time_zone: plan.usualZone };
    await storeSettings((sql) => server.query(sql), { ...settings, ...zone });
    await moveSystemEvents((sql) => server.query(sql), plan.zone ?? null);
    if (failed.length > 0)
      await replaceFile(dataPath(config.dataDirectory, 'notAdopted'), scriptOf(failed));
    const names = importedAccounts(plan.accounts, host.ownAccounts).map(({ name }) => name);
    const hosts = hostFindings(names, config.mysql.clientAddresses ? 'any' : ownAddresses());
    report.findings([...findings.all, ...hosts], 'Not adopted');
    for (const one of plan.fulltext ?? []) {
      terminal.line(`… building the full-text indexes of ${one.table.schema}.${one.table.name}`);
      await rebuildFulltext((sql) => server.query(sql), one);
    }
    terminal.line('… recording the position');
    const { upstream } = this.#state.survey;
    await recordAdoption(server, plan, { ...host, ...origin, upstream, gtids: this.#gtids });
    await copy.stop();
    const missing = failed.map(({ what, why }) => ({ kind: 'missing', what, why }) as const);
    return { step: 'found', position: plan.position, missing };
  }

  async #found(result: AdoptionResult): Promise<AdoptionResult> {
    const { config, host, terminal } = this.#parts;
    if (isClaimed(config.dataDirectory)) return result;
    terminal.line('… creating the cluster');
    await refuseSecondFounding(config);
    this.#parts.configure();
    const { mysqlVersion } = this.#state;
    await installFounder(
      config,
      { mysqlVersion, gtids: this.#gtids, oldIndex: 0, isVerified: true },
      host.clock,
    );
    return result;
  }

  /** A whole copy is never removed. A take-over's links are, while the source has the files. */
  async #explain(thrown: unknown): Promise<unknown> {
    const isOnlyCopy = !(await this.#isSourceWhole());
    if (codeOf(thrown) === 'ADOPT_REFUSED' && !isOnlyCopy) {
      if (!this.#state.isTakenOver && this.#state.next.step !== 'copy')
        return adoptRefused(
          `${messageOf(thrown)}. The copy is kept in ${this.#directory}. When the source is fixed, remove that directory, and run the same command again`,
          thrown,
        );
      await this.#record({ step: 'copy' });
      await rm(this.#directory, { recursive: true, force: true });
      await rm(dataPath(this.#parts.config.dataDirectory, 'adoption'));
      return thrown;
    }
    const warning = isOnlyCopy
      ? `. Keep ${this.#parts.config.dataDirectory}, which now has your files`
      : '';
    const message = `${messageOf(thrown)}. When the cause is fixed, the same command continues${warning}`;
    return new AdoptError('ADOPT_INTERRUPTED', message, thrown);
  }

  async #isSourceWhole(): Promise<boolean> {
    const { isTakenOver, source, next } = this.#state;
    if (!isTakenOver || next.step === 'copy') return true;
    return await isLinked(source, this.#data);
  }

  async #record(next: AdoptionStep): Promise<void> {
    this.#state = { ...this.#state, next };
    await writeAdoption(this.#parts.config.dataDirectory, this.#state);
  }

  #progress(label: string): (bytes: number) => void {
    const { terminal, host } = this.#parts;
    const draw = importProgress(terminal, host.clock, {
      label,
      unit: 'bytes',
      total: this.#state.survey.bytes,
    });
    return (bytes) => draw({ rows: 0, bytes });
  }

  get #server(): PrivateServerOptions {
    const { host } = this.#parts;
    const configured = {
      ...dataOptions(host.clusterOptions),
      ...computingOptions(host.clusterOptions),
    };
    const options = withoutDefaults({ ...configured, ...this.#state.survey.options });
    return { ...host, directory: this.#directory, options };
  }

  /** One transaction stands for all data. Without any, an empty server would count as current. */
  get #gtids(): GtidSet {
    return GtidSet.parse(`${deriveUuid(this.#parts.config.clusterId, 'adopted')}:1`);
  }
}

function scriptOf(failed: readonly FailedStep[]): Uint8Array {
  const lines = failed.flatMap(({ statements }) => statements.map((sql) => `${sql}\n;;\n`));
  return Buffer.from(`DELIMITER ;;\n${lines.join('')}`, 'latin1');
}
