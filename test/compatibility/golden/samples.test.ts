/**
 * The fixtures are complete only if the sampler of their generator reaches every part of a schema.
 */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import { pathsIn, samplesOf } from "./generate/samples.ts"

describe("samplesOf", () => {
  const Nested = Schema.Struct({ note: Schema.optionalKey(Schema.Literals(["a", "b", "c"])) })
  const Command = Schema.TaggedUnion({
    Ping: {},
    Put: { ttlMs: Schema.optionalKey(Schema.Natural), items: Schema.optionalKey(Schema.NullOr(Schema.Array(Nested))) }
  })
  const samples = samplesOf<typeof Command.Type>(Command)

  it("samplesOf covers every union member and field, including nested optional ones", () => {
    const expected = ["<Ping>._tag", "<Put>._tag", "<Put>.ttlMs", "<Put>.items", "<Put>.items.note"]
    assert.sameMembers([...new Set(pathsIn(samples))], expected)
  })

  it("samplesOf covers every literal, and the absence of every optional field", () => {
    const items = samples.flatMap((sample) => sample._tag === "Put" ? [sample.items] : [])
    assert.includeDeepMembers(items, [[{ note: "a" }], [{ note: "b" }], [{ note: "c" }], [{}], null, undefined])
  })

  it("samplesOf throws if no sample satisfies a field", () => {
    const schema = Schema.Struct({ id: Schema.String.check(Schema.isPattern(/^x{9}$/)) })
    assert.throws(() => samplesOf(schema), "of the field id")
  })
})
