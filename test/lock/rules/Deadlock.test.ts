/** Deadlock detection among semaphores whose holders and waiters take several permits. */
import { assert, it } from "@effect/vitest"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, end, open, queue } from "../support/commands.ts"

const tableWith = (...commands: ReadonlyArray<LockCommand>) => {
  const table = makeLockTable()
  table.apply(0, [...["ann", "bob", "cy", "dee", "eve"].map((session) => open(session, 10_000)), ...commands])
  return (command: LockCommand) => table.apply(1, [command]).map(({ reply }) => reply._tag)
}

it("a nested waiter is queued behind a holder of several permits whose own wait can end", () => {
  const apply = tableWith(
    acquire("a", "ann", { permits: 2, take: 2 }),
    acquire("b", "bob", { lock: "inner" }),
    acquire("c", "cy", { lock: "outer" }),
    queue("d", "ann", { lock: "inner", holding: [{ name: "l", token: 1 }] })
  )
  assert.deepStrictEqual(apply(queue("x", "cy", { permits: 2, take: 2, holding: [{ name: "outer", token: 3 }] })), [])
})

it("a nested waiter is deadlocked for as long as any waiter ahead of it needs the permit of a stuck holder", () => {
  const apply = tableWith(
    acquire("a", "ann", { permits: 2 }),
    acquire("b", "bob", { permits: 2 }),
    acquire("c", "cy", { lock: "outer" }),
    queue("d", "ann", { lock: "outer", holding: [{ name: "l", token: 1 }] }),
    queue("e", "dee", { permits: 2, take: 2 })
  )
  const nested = (request: string) => queue(request, "cy", { permits: 2, holding: [{ name: "outer", token: 3 }] })
  assert.deepStrictEqual(apply(nested("x")), ["Deadlock"])
  apply(queue("f", "eve", { permits: 2, take: 2 }))
  apply(end("dee"))
  assert.deepStrictEqual(apply(nested("y")), ["Deadlock"])
  apply(end("eve"))
  assert.deepStrictEqual(apply(nested("z")), [])
})
