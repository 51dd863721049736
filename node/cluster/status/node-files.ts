/** Absolute paths on the machine of a node, for the commands that are shown to people. */
export interface NodeFiles {
  /** `node.yaml`; null when the node was not started from a file. */
  readonly config: string | null;
  readonly data: string;
  readonly clusterSecret: string;
  readonly mysqldLog: string;
}
