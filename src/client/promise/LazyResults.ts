/**
 * Detects a callback result whose code runs only when it is consumed, which would be after the lock was released.
 */
import { Effect, Exit, Predicate, Stream } from "effect"

/** Returns the error for a lazy result, or null for an ordinary value. */
export const lazyResultError = (result: unknown): TypeError | null => {
  const kind = lazyKindOf(result)
  return kind === null ? null : new TypeError(
    `the work returned ${kind}, which would run without the lock: run it to completion inside the work`
  )
}

const lazyKindOf = (result: unknown): string | null => {
  if (typeof result !== "object" || result === null) return null
  if (/^\[object (Async)?Generator]$/.test(Object.prototype.toString.call(result))) return "a generator"
  // An `Exit` and a tagged error are effects too, but have nothing left to run.
  if (result instanceof Error || Exit.isExit(result)) return null
  if (Effect.isEffect(result)) return "an Effect"
  if (Stream.isStream(result)) return "a Stream"
  return isObservable(result) ? "an Observable" : null
}

/** Recognizes an RxJS observable. A subject, which has `next`, runs no code on subscription. */
const isObservable = (value: object): boolean =>
  hasMethod(value, "subscribe") && hasMethod(value, "pipe") && hasMethod(value, "forEach") && !hasMethod(value, "next")

const hasMethod = (value: object, name: string): boolean =>
  Predicate.hasProperty(value, name) && typeof value[name] === "function"
