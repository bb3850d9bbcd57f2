/** Nested budgets. */
import { expect, it } from "@effect/vitest"
import { Budget } from "../../src/limiters/Budget.ts"

it("a take that exceeds either the budget or its parent retains nothing", () => {
  const port = new Budget(10)
  const [first, second] = [new Budget(6, port), new Budget(6, port)]
  expect([first.take(7), first.take(6), second.take(5), second.take(4)]).toEqual([false, true, false, true])
  expect([first.used, second.used, port.used]).toEqual([6, 4, 10])
})

it("a budget returns to its parent at most what it has retained", () => {
  const port = new Budget(10)
  const [closed, open] = [new Budget(Infinity, port), new Budget(Infinity, port)]
  closed.retain(20)
  open.retain(3)
  closed.release()
  closed.release(20)
  expect([port.used, open.available]).toEqual([3, 7])
})
