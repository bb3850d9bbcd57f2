/**
 * Runs effects as promises, which reject with the unwrapped error, and ends streams when a signal aborts.
 */
import { Cause, Effect, type ManagedRuntime, Option, Stream } from "effect"
import { closedError } from "../engine/CallErrors.ts"

export type Runtime<R, E> = ManagedRuntime.ManagedRuntime<R, E>

export const run = <A, E, R, ER>(runtime: Runtime<R, ER>, effect: Effect.Effect<A, E, R>): Promise<A> =>
  runtime.runPromiseExit(effect).then((exit) => {
    if (exit._tag === "Success") return exit.value
    throw rejectionOf(exit.cause)
  })

const rejectionOf = (cause: Cause.Cause<unknown>): unknown => {
  const error = Option.getOrUndefined(Cause.findErrorOption(cause))
  if (error !== undefined) return withCallerStack(error)
  return Cause.hasInterruptsOnly(cause) ? closedError() : Cause.squash(cause)
}

/** Replaces the client's internal stack frames with those of the code that awaits the promise. */
export const withCallerStack = (error: unknown): unknown => {
  if (error instanceof Error) Error.captureStackTrace(error, withCallerStack)
  return error
}

/** Ends a stream when the signal aborts. The reason can be any value, so it is a defect, which an iterator throws. */
export const until = <A, E, R>(stream: Stream.Stream<A, E, R>, signal: AbortSignal | undefined) =>
  signal === undefined ? stream : Stream.interruptWhen(stream, aborted(signal))

const aborted = (signal: AbortSignal): Effect.Effect<never> =>
  Effect.callback((resume) => {
    const abort = () => resume(Effect.die(signal.reason))
    if (signal.aborted) abort()
    else signal.addEventListener("abort", abort, { once: true })
    return Effect.sync(() => signal.removeEventListener("abort", abort))
  })
