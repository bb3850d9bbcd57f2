/**
 * The current code decodes everything that a release wrote, and encodes it to the same bytes. The fixtures contain
 * every field and union member of the released schemas, so renaming any of them fails here. See
 * `docs/internals/protocol.md`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Predicate } from "effect"
import { type Derivation, derivedNames, type Encoding, fixtureFiles, readFixtures, toJson } from "./Fixture.ts"
import { derivations, renamedProperties, retiredDerivations, subjects } from "./subjects.ts"

/** Reduces `actual` to the properties of `released`. Later code may add properties with default values. */
const releasedPart = (actual: unknown, released: unknown): unknown => {
  if (Array.isArray(actual) && Array.isArray(released)) {
    return actual.map((element, index) => releasedPart(element, released[index]))
  }
  if (!Predicate.isObject(actual) || !Predicate.isObject(released)) return actual
  const currentName = (key: string) => [key, ...renamedProperties[key] ?? []].find((name) => name in actual) ?? key
  return Object.fromEntries(
    Object.entries(released).map(([key, value]) => [key, releasedPart(actual[currentName(key)], value)])
  )
}

const files = fixtureFiles()

describe.each(files.filter(({ subject }) => subject !== derivedNames))("$subject of $release", (file) => {
  const fixtures = readFixtures<Encoding>(file.release, file.subject)
  const { decode, encode, inspect = (value: unknown) => value } = subjects[file.subject]!
  const decoded = ({ bytes, call }: Encoding) => decode(Uint8Array.from(Buffer.from(bytes, "base64")), call) as never

  const assertDecodes = (fixture: Encoding, line: number): void => {
    const expected = fixture.value
    assert.deepStrictEqual(releasedPart(toJson(inspect(decoded(fixture))), expected), expected, `line ${line}`)
  }

  it("each fixture decodes to the value that the release recorded", () => {
    for (const [index, fixture] of fixtures.entries()) assertDecodes(fixture, index + 1)
  })

  if (encode === undefined) return
  it("each fixture re-encodes to the bytes that the release wrote", () => {
    for (const [index, fixture] of fixtures.entries()) {
      const value = decoded(fixture)
      const bytes = Buffer.from(encode(value)).toString("base64")
      assert.strictEqual(bytes, fixture.bytes, `line ${index + 1}`)
    }
  })
})

describe.each(files.filter(({ subject }) => subject === derivedNames))("derived names of $release", ({ release }) => {
  const fixtures = readFixtures<Derivation>(release, derivedNames)
  it.each(fixtures.filter(({ name }) => !retiredDerivations.includes(name)))(
    "$name of $input is unchanged",
    (fixture) => {
      assert.strictEqual(derivations[fixture.name]!(...fixture.input), fixture.output)
    }
  )
})

describe("the fixtures", () => {
  it("the fixtures cover every subject and every derivation", () => {
    assert.sameMembers([...new Set(files.map(({ subject }) => subject))], [...Object.keys(subjects), derivedNames])
    const names = files.flatMap(({ release }) =>
      readFixtures<Derivation>(release, derivedNames).map(({ name }) => name)
    )
    assert.sameMembers([...new Set(names)], [...Object.keys(derivations), ...retiredDerivations])
  })
})
