import type { AccountSettings } from './core/admission/account-settings.ts';

/** An account with settings, as a worker gets it. */
export interface SharedAccount {
  readonly user: string;
  readonly settings: AccountSettings;
  /** The memory of its `AccountShare`. */
  readonly buffer: SharedArrayBuffer;
}

/** A message from a worker's admission control to the main thread. */
export type AdmissionRequest =
  /** A command waits for the replica. It is answered by `fresher`. */
  | { readonly kind: 'refresh' }
  /** A slot is free, and the command that has waited longest is in another worker. */
  | { readonly kind: 'offer-slot'; readonly user: string; readonly worker: number };

/** A message from the main thread to a worker's admission control. */
export type AdmissionEvent =
  | { readonly kind: 'accounts'; readonly accounts: readonly SharedAccount[] }
  | { readonly kind: 'fresher' }
  | { readonly kind: 'slot-offered'; readonly user: string };
