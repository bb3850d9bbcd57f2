/**
 * The result types of `holdfast/promise` are written out, so that they do not depend on Effect. These assertions
 * compare them with the schemas, and `npm run check -- types` evaluates them.
 */
import { expectTypeOf, it } from "@effect/vitest"
import type { LockView } from "../../src/api/LockEndpoints.ts"
import type * as WithEffect from "../../src/index.ts"
import type { Holder, Leader, LockEvent, LockInfo } from "../../src/promise.ts"

/** The fields of all events, such as `"granted.token"`. */
type FieldsOf<Event> = Event extends { event: infer Name extends string; data: infer Data }
  ? `${Name}.${keyof Data & string}`
  : never

it("the promise client's result types have the same fields as the schemas", () => {
  // Only searches and `explain` return the omitted fields.
  expectTypeOf<Holder>().toEqualTypeOf<Omit<LockView["holders"][number], "renewedMs">>()
  expectTypeOf<keyof LockInfo>().toEqualTypeOf<Exclude<keyof LockView, "longestWaitMs" | "notices" | "waitingOn">>()
  expectTypeOf<Leader>().toEqualTypeOf<WithEffect.Leader>()
  expectTypeOf<FieldsOf<LockEvent>>().toEqualTypeOf<FieldsOf<WithEffect.LockEvent>>()
})
