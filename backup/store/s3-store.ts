import {
  DeleteObjectCommand,
  GetObjectCommand,
  NoSuchKey,
  PutObjectCommand,
  paginateListObjectsV2,
  S3Client,
} from '@aws-sdk/client-s3';
import type { ObjectStore } from './object-store.ts';
import { atStore } from './object-store.ts';

const timeouts = { connectionTimeout: 10_000, socketTimeout: 60_000 };

/**
 * `s3://BUCKET/PREFIX`. Credentials and region are found as by the tools of AWS. `endpoint`: of a
 * store that is not theirs.
 */
export function s3Store(place: string, { endpoint, region }: S3Settings): ObjectStore {
  const [bucket = '', ...path] = place.slice('s3://'.length).split('/').filter(Boolean);
  const prefix = path.map((part) => `${part}/`).join('');
  const client = new S3Client({
    requestHandler: timeouts,
    // Many other stores know none of these, and everything in an archive has a checksum.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    ...(endpoint !== undefined && {
      endpoint,
      forcePathStyle: true,
      region: region ?? 'us-east-1',
    }),
  });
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
    get: (name) =>
      atStore(`read ${name} in ${place}`, async () => {
        try {
          const answer = await client.send(new GetObjectCommand(at(name)));
          return (await answer.Body?.transformToByteArray()) ?? new Uint8Array(0);
        } catch (thrown) {
          if (thrown instanceof NoSuchKey) return null;
          throw thrown;
        }
      }),
    put: async (name, bytes) => {
      await atStore(`write to ${place}`, () =>
        client.send(new PutObjectCommand({ ...at(name), Body: bytes })),
      );
    },
    remove: async (name) => {
      await atStore(`remove ${name} in ${place}`, () =>
        client.send(new DeleteObjectCommand(at(name))),
      );
    },
  };
}

export interface S3Settings {
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
}
