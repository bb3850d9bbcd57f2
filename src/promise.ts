/**
 * The entry point for programs that use promises: `createClient`, its types and its errors. It exposes no Effect types
 * and contains no server code.
 */
export {
  Deadlock,
  Forbidden,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  NodeTooOld,
  NoLeader,
  NotHolder,
  OutcomeUnknown,
  Overloaded,
  SessionExpired,
  Unauthenticated,
  WaitTimeout
} from "./api/Problems.ts"
export { CompletionUnconfirmed, LockLost, type LossReason, NoNodeAnswers, Unavailable } from "./client/ClientErrors.ts"
export type { Freed } from "./client/ForceRelease.ts"
export type { OnceResult } from "./client/OnceResult.ts"
export type {
  DurationInput,
  FreeOptions,
  LockMode,
  LockOptions,
  ModeOptions,
  OnceOptions,
  WorkOptions
} from "./client/promise/Options.ts"
export type { PartitionOptions, PartitionWork } from "./client/promise/PartitionTypes.ts"
export { createClient } from "./client/promise/PromiseClient.ts"
export type { ClientOptions } from "./client/promise/PromiseClientOptions.ts"
export type { Holder, Leader, LockEvent, LockInfo } from "./client/promise/ResultTypes.ts"
export type { Client, Election, Held, HoldfastClient, Lock, LockState, Work } from "./client/promise/Types.ts"
export { type Notice } from "./client/RevocationNotice.ts"
