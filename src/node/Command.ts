/**
 * The commands in the log and the queries to a node, for both the lock table and the access table.
 */
import { Schema } from "effect"
import { AccessCommand, type AccessQuery, type AccessQueryResult, type AccessReply } from "../access/AccessCommand.ts"
import { FlatCommand, flatten, type LockCommand, unflattenAcquire } from "../lock/LockCommand.ts"
import type { LockQuery, LockQueryResult } from "../lock/LockQuery.ts"
import type { LockReply } from "../lock/LockReply.ts"

export type Command = LockCommand | AccessCommand
export type Reply = LockReply | AccessReply
export type Query = LockQuery | AccessQuery
export type Answer = LockQueryResult | AccessQueryResult

/** The schema of all commands as they are encoded, with the options of an acquire flattened. */
export const WireCommand = Schema.Union([FlatCommand, AccessCommand])
export type WireCommand = typeof WireCommand.Type

export const toWire = (command: Command): WireCommand => command._tag === "Acquire" ? flatten(command) : command

export const fromWire = (command: WireCommand): Command =>
  command._tag === "Acquire" ? unflattenAcquire(command) : command

export const isAccess = (command: Command): command is AccessCommand => accessTags.has(command._tag)

export const isLockCommand = (command: Command): command is LockCommand => !isAccess(command)

const accessTags: ReadonlySet<string> = new Set(Object.keys(AccessCommand.cases))
