import { counted } from '../../base/counted.ts';
import { messageOf } from '../../base/errors.ts';
import { sizeText } from '../../base/size-text.ts';
import { spanText } from '../../base/span-text.ts';
import { bytesBelow, freeBytesOf } from '../../mysql-bridge/server/disk/data-directory.ts';
import type { NodeConfig } from '../../node/config/config-schema.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { extraOptions } from '../../node/wiring/server-options.ts';
import { FindingList } from '../import/core/findings.ts';
import { settingDifferences } from '../import/core/setting-differences.ts';
import { physicalSeconds } from '../import/estimate.ts';
import { differenceLines } from '../import/source-settings.ts';
import { refuseSecondFounding } from '../restore/one-founding.ts';
import { type MySqlOptions, optionsNotIn } from '../restore/restore-options.ts';
import type { AdoptionParts } from './adoption.ts';
import { clusterSettings } from './cluster-settings.ts';
import { checkDataOptions, withoutDefaults } from './data-options.ts';
import { adoptRefused } from './errors.ts';
import type { SourceSurvey } from './source.ts';
import { inOneDirectory } from './source-layout.ts';
import { takenSettings } from './taken-settings.ts';

type Parts = Pick<AdoptionParts, 'source' | 'host' | 'report'>;

interface Destination {
  /** Null for a new directory of `binraft up`. */
  readonly config: NodeConfig | null;
  /** The directory that gets the copy. */
  readonly directory: string;
}

/** For the temporary server, the redo log, and the node's first start. */
const spareBytes = 512 * 1024 * 1024;

/** Prints what the adoption would do. Rejects after it has named all objections. */
export async function checkAdoption(parts: Parts, destination: Destination): Promise<SourceSurvey> {
  const { source, report } = parts;
  const findings = new FindingList();
  const refuse = (thrown: unknown): null => {
    findings.refuse('the source', messageOf(thrown));
    return null;
  };
  if (destination.config !== null)
    await refuseSecondFounding(destination.config).catch((thrown: unknown) =>
      findings.refuse('node.yaml', messageOf(thrown)),
    );
  const survey = await source.check(findings).catch(refuse);
  let taken: SourceSurvey['taken'] | null = null;
  if (survey !== null) {
    await checkCopy(survey, parts, destination, findings);
    taken = await checkOptions(survey, parts, destination, findings).catch(refuse);
    // Otherwise a trial of CLONE could write the files of tables outside its directory.
    if (findings.missingCount === 0) await source.rehearse(survey).catch(refuse);
  }
  report.findings(findings.all, 'Cannot be adopted');
  if (survey !== null && findings.missingCount === 0) return { ...survey, ...(taken && { taken }) };
  const rest = survey === null ? ', could not check the rest' : '';
  throw adoptRefused(
    `found ${counted(findings.missingCount, 'problem')}${rest}, and changed nothing. Fix what is listed, or use binraft import`,
  );
}

/** The options that the user has given, and those that the data needs. */
export function neededOptions(given: MySqlOptions, { options }: SourceSurvey): MySqlOptions {
  return { ...inOneDirectory(Object.entries(given)), ...options };
}

async function checkCopy(
  { bytes, movedBytes = 0, description, schemas }: SourceSurvey,
  { source, host, report }: Parts,
  { directory }: Destination,
  findings: FindingList,
): Promise<void> {
  const free =
    (await freeBytesOf(directory)) + (await bytesBelow(dataPath(directory, 'restoring')));
  const space = spareBytes + bytes - movedBytes;
  if (free < space)
    findings.refuse(directory, `it has ${sizeText(free)} free, and needs ${sizeText(space)}`);
  const time = spanText(1000 * physicalSeconds(bytes, host.mebibytesPerSecond));
  report.field('Source', ...description);
  report.field('Schemas', schemas.join(', ') || 'none');
  report.field('Method', `${source.method} of ${sizeText(bytes)}, in about ${time}`);
}

async function checkOptions(
  survey: SourceSurvey,
  { source, host, report }: Parts,
  { config }: Destination,
  findings: FindingList,
): Promise<SourceSurvey['taken'] | null> {
  const needed = neededOptions(host.given, survey);
  const configured = config === null ? {} : extraOptions(config);
  const before = findings.missingCount;
  for (const chosen of [inOneDirectory(Object.entries(host.given)), configured])
    checkDataOptions(needed, chosen, findings);
  const added = withoutDefaults(needed);
  report.field('Options', ...Object.entries(added).map((pair) => pair.join('=')));
  if (findings.missingCount > before) return null;
  const options = { ...configured, ...optionsNotIn(configured, added) };
  const cluster = await clusterSettings(options, { ...host, config }, findings);
  if (cluster === null) return null;
  const theirs = await source.settings();
  const differences = settingDifferences({ ...theirs, cluster });
  const taken = takenSettings({ ...theirs, differences, zone: survey.zone }, host, findings);
  const values = new Map(Object.entries({ ...taken.options, ...taken.settings }));
  report.field('Takes', ...values.entries().map((pair) => pair.join('=')));
  const lines = differenceLines(
    differences.filter(({ name }) => !values.has(name)),
    {
      options: ['To make them equal, add this to each node.yaml before you start the nodes:'],
      zone: "When the cluster runs, give it the source's time zone with SET GLOBAL time_zone",
    },
  );
  report.field('Settings', ...lines);
  return taken;
}
