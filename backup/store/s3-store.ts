import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  NoSuchKey,
  PutObjectCommand,
  paginateListObjectsV2,
  S3Client,
} from '@aws-sdk/client-s3';
import { loadConfig } from '@smithy/core/config';
import type { ObjectStore } from './object-store.ts';
import { atStore } from './object-store.ts';

const timeouts = { connectionTimeout: 10_000, socketTimeout: 60_000 };
/** The SDK repeats a request, but not a download that breaks after its headers. */
const downloadAttempts = 4;

/** `s3://BUCKET/PREFIX`, with the credentials and settings that the AWS CLI would use. */
export async function s3Store(place: string): Promise<ObjectStore> {
  const [bucket = '', ...path] = place.slice('s3://'.length).split('/').filter(Boolean);
  const prefix = path.map((part) => `${part}/`).join('');
  const client = await atStore(`read the AWS settings for ${place}`, openClient);
  const at = (name: string): { Bucket: string; Key: string } => ({
    Bucket: bucket,
    Key: prefix + name,
  });
  return {
    place,
    list: () =>
      atStore(`list ${place}`, async () => {
        const pages = await Array.fromAsync(
          paginateListObjectsV2({ client }, { Bucket: bucket, Prefix: prefix }),
        );
        const keys = pages.flatMap((page) => page.Contents ?? []).map((object) => object.Key ?? '');
        return keys.map((key) => key.slice(prefix.length)).filter(Boolean);
      }),
    get: (name) => atStore(`read ${name} in ${place}`, () => download(client, at(name))),
    put: async (name, bytes) => {
      // Every S3-compatible store verifies this checksum, and buckets with Object Lock demand one.
      const checksum = createHash('md5').update(bytes).digest('base64');
      await atStore(`write to ${place}`, () =>
        client.send(new PutObjectCommand({ ...at(name), Body: bytes, ContentMD5: checksum })),
      );
    },
    remove: async (name) => {
      await atStore(`remove ${name} in ${place}`, () =>
        client.send(new DeleteObjectCommand(at(name))),
      );
    },
  };
}

async function openClient(): Promise<S3Client> {
  const region = await setting(['AWS_REGION', 'AWS_DEFAULT_REGION'], 'region');
  const authorityFile = await setting(['AWS_CA_BUNDLE'], 'ca_bundle');
  const options = {
    region: region || 'us-east-1',
    followRegionRedirects: true,
    requestHandler: {
      ...timeouts,
      ...(authorityFile !== '' && { httpsAgent: { ca: await readFile(authorityFile) } }),
    },
    // Many other stores refuse the newer checksums.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  } as const;
  // The SDK finds a configured endpoint itself. Such a store seldom has a host name per bucket.
  const { endpointProvider } = new S3Client(options).config;
  return new S3Client({
    ...options,
    endpointProvider: (parameters, context) =>
      endpointProvider(
        { ...parameters, ForcePathStyle: parameters.Endpoint !== undefined },
        context,
      ),
  });
}

/**
 * The first of these environment variables, or the key in the AWS profile; empty if none is set.
 */
function setting(variables: readonly string[], key: string): Promise<string> {
  return loadConfig({
    environmentVariableSelector: (values) => variables.map((name) => values[name]).find(Boolean),
    configFileSelector: (profile) => profile[key],
    default: '',
  })();
}

async function download(
  client: S3Client,
  object: { readonly Bucket: string; readonly Key: string },
): Promise<Uint8Array | null> {
  for (let attempt = 1; ; attempt += 1) {
    const answer = await client.send(new GetObjectCommand(object)).catch((thrown: unknown) => {
      if (thrown instanceof NoSuchKey) return null;
      throw thrown;
    });
    if (answer === null) return null;
    try {
      return (await answer.Body?.transformToByteArray()) ?? new Uint8Array(0);
    } catch (thrown) {
      if (attempt === downloadAttempts) throw thrown;
    }
  }
}
