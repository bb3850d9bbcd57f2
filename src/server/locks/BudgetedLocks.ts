/**
 * Counts acquires and reads against the memory budget for clients, and rejects new work while that budget is full.
 * Renewals and releases are never rejected, nor is the resumption or cancellation of a wait in this node's state.
 */
import { Effect, flow, Layer } from "effect"
import { overloaded } from "../../api/OverloadLimits.ts"
import type { Overloaded } from "../../api/Problems.ts"
import { bytesOf } from "../../data/StringMemorySize.ts"
import { type ClientMemory, CurrentClientMemory } from "../../net/ClientMemory.ts"
import { type LockPrimitives, Locks, makeLocks } from "./Locks.ts"
import type { AcquireOperation, Perform } from "./SessionOperations.ts"

/** The approximate heap that a request in flight retains, apart from its strings. A read has a fiber. */
const acquireBytes = 800
const heldLockBytes = 64
const readBytes = 2_048

/** Wraps the provided `Locks` with the provided budget, if there is one. */
export const make = Effect.gen(function*() {
  const [locks, memory] = [yield* Locks, yield* CurrentClientMemory]
  const budgetRead = budgetReadOf(memory)
  return memory === null ? locks : makeLocks({
    ...locks,
    perform: budgetPerform(memory, locks),
    check: flow(locks.check, budgetRead),
    explain: flow(locks.explain, budgetRead),
    get: flow(locks.get, budgetRead),
    history: flow(locks.history, budgetRead),
    list: flow(locks.list, budgetRead),
    search: flow(locks.search, budgetRead),
    sessions: flow(locks.sessions, budgetRead)
  })
})

export const layer = Layer.effect(Locks, make)

export type BudgetRead = <A, E, R>(read: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Overloaded, R>

export const budgetReadOf = (memory: ClientMemory | null): BudgetRead => {
  if (memory === null) return (read) => read
  const release = Effect.sync(() => memory.release(readBytes))
  const retain = Effect.suspend(() =>
    memory.isFull ? Effect.fail(reject(memory)) : Effect.succeed(memory.retain(readBytes))
  )
  return (read) => Effect.acquireUseRelease(retain, () => read, () => release)
}

const budgetPerform =
  (memory: ClientMemory, { hasClaimHere, perform }: LockPrimitives): Perform => (operation, inSession, settle) => {
    if (memory.isFull) {
      const isNew = operation._tag === "Acquire"
        ? !hasClaimHere(operation.lock, inSession.session, operation.owner)
        : operation._tag === "OpenSession"
      if (isNew) {
        settle(reject(memory))
        return () => {}
      }
    }
    if (operation._tag !== "Acquire") return perform(operation, inSession, settle)
    let bytes = bytesOfAcquire(operation)
    memory.retain(bytes)
    const cancel = perform(operation, inSession, (result) => {
      memory.release(bytes)
      bytes = 0
      settle(result)
    })
    return (reason) => {
      memory.release(bytes)
      bytes = 0
      cancel(reason)
    }
  }

export const bytesOfAcquire = ({ holding, lock, owner, value = "" }: AcquireOperation): number => {
  let bytes = acquireBytes + bytesOf(lock) + bytesOf(owner) + bytesOf(value)
  if (holding !== undefined) { for (const { name } of holding) bytes += heldLockBytes + bytesOf(name) }
  return bytes
}

const reject = (memory: ClientMemory): Overloaded => {
  memory.rejections += 1
  return overloaded("memory", "This node has no memory for more requests in flight. Nothing was done.")
}
