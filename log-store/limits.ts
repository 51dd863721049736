const mebibyte = 1024 * 1024;

/** The payload limit of one entry. Large transactions are split into much smaller fragments. */
export const entryPayloadBytesMax: number = 64 * mebibyte;

/** The limit on accepted payload that is not yet durable. Raft's own limits are far lower. */
export const queueBytesMax: number = 512 * mebibyte;
