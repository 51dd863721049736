import { readFile } from 'node:fs/promises';
import { Agent as HttpAgent } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { loadConfig } from '@smithy/core/config';
import { trustAnchors } from '../../../base/trust-anchors.ts';
import { proxySettings } from './proxy-settings.ts';

const connectMs = 10_000;

export interface S3Patience {
  readonly retryStrategy: NonNullable<S3ClientConfig['retryStrategy']>;
  /** An attempt fails when no byte has moved for this long. */
  readonly silenceMs: number;
}

/** A client with the credentials and settings that the AWS CLI would use. */
export async function openS3Client({ retryStrategy, silenceMs }: S3Patience): Promise<S3Client> {
  const region = await setting(['AWS_REGION', 'AWS_DEFAULT_REGION'], 'region');
  const style = await setting(['AWS_S3_ADDRESSING_STYLE'], 's3.addressing_style');
  if (!['', 'auto', 'path', 'virtual'].includes(style))
    throw new Error(`the addressing style of S3 must be auto, path or virtual, and not ${style}`);
  const timeouts = { connectionTimeout: connectMs, socketTimeout: silenceMs };
  const clientConfig = { retryStrategy, requestHandler: { ...timeouts, ...(await openAgents()) } };
  const options = {
    ...clientConfig,
    region: region || 'us-east-1',
    followRegionRedirects: true,
    // Many other stores refuse the newer checksums, and some proxies refuse `Expect`.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
  } as const;
  const { endpointProvider, credentialDefaultProvider } = new S3Client(options).config;
  return new S3Client({
    ...options,
    // This reaches STS and single sign-on. The credentials of a host or a container need no proxy.
    credentialDefaultProvider: (input) => credentialDefaultProvider({ ...input, clientConfig }),
    // The SDK finds a configured endpoint itself. Such a store seldom has a host name per bucket.
    endpointProvider: (parameters, context) =>
      endpointProvider(
        {
          ...parameters,
          ForcePathStyle:
            style === 'path' || (style !== 'virtual' && parameters.Endpoint !== undefined),
        },
        context,
      ),
  });
}

/** Given only their options, the SDK would make some requests with an agent that lacks them. */
async function openAgents(): Promise<{ httpAgent: HttpAgent; httpsAgent: HttpsAgent }> {
  const authorityFile = await setting(['AWS_CA_BUNDLE'], 'ca_bundle');
  const proxyEnv = proxySettings({
    http: await setting(['http_proxy', 'HTTP_PROXY']),
    https: await setting(['https_proxy', 'HTTPS_PROXY']),
    exceptions: await setting(['no_proxy', 'NO_PROXY']),
  });
  // The timeout closes idle connections, and those to a proxy that opens no tunnel.
  const options = { keepAlive: true, timeout: connectMs, proxyEnv };
  return {
    httpAgent: new HttpAgent(options),
    httpsAgent: new HttpsAgent({
      ...options,
      ...(authorityFile !== '' && {
        ca: trustAnchors(await readFile(authorityFile, 'utf8'), 'servers'),
      }),
    }),
  };
}

/**
 * The first of these environment variables, or the key in the AWS profile; empty if none is set.
 */
function setting(variables: readonly string[], key?: string): Promise<string> {
  return loadConfig({
    environmentVariableSelector: (values) => variables.map((name) => values[name]).find(Boolean),
    configFileSelector: (profile) => key && profile[key],
    default: '',
  })();
}
