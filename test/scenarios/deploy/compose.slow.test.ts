/** compose.yaml: Compose builds services concurrently, and two builds of the same image can conflict. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"

it("One Compose service builds the image, and no service pulls it from a registry", () => {
  const { services } = parse(readFileSync(join(import.meta.dirname, "../../../compose.yaml"), "utf8"), { merge: true })
  const all: ReadonlyArray<Readonly<Record<string, unknown>>> = Object.values(services)
  assert.lengthOf(all.filter(({ build }) => build !== undefined), 1)
  assert.deepStrictEqual(all.map((one) => [one["image"], one["pull_policy"]]), all.map(() => ["holdfast", "never"]))
})
