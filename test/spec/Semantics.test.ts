/**
 * Checks that `docs/reference/semantics.md` refers only to functions that exist in the lock specification.
 */
import { assert, describe, it } from "@effect/vitest"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

const root = join(import.meta.dirname, "../..")
const page = readFileSync(join(root, "docs/reference/semantics.md"), "utf8")

const codeSpansIn = (text: string): ReadonlyArray<string> => [...text.matchAll(/`([^`\n]+)`/g)].map(([, span]) => span!)

/** Whether `Module.name` is an arrow function or a method that is declared in `src/spec/Module.ts`. */
const isDeclared = (reference: string): boolean => {
  const [, module, name] = /^(\w+)\.(\w+)$/.exec(reference) ?? []
  const path = join(root, "src/spec", `${module}.ts`)
  const declaration = new RegExp(`^(export )?const ${name} = [(<]|^  ${name}\\((.* \\{)?$`, "m")
  return module !== undefined && existsSync(path) && declaration.test(readFileSync(path, "utf8"))
}

describe("docs/reference/semantics.md", () => {
  it("every rule lists at least one function, and each listed function exists in src/spec", () => {
    const rules = page.split("\n").filter((line) => line.startsWith("| **"))
    assert.isAbove(rules.length, 20)
    for (const rule of rules) {
      const references = codeSpansIn(rule.split(" | ").at(-1)!)
      assert.isNotEmpty(references, rule)
      assert.deepStrictEqual(references.filter((reference) => !isDeclared(reference)), [], rule)
    }
  })

  it("every Module.function reference on the page exists in src/spec", () => {
    const references = codeSpansIn(page).filter((span) => /^[A-Z]\w*\.\w+$/.test(span) && !span.endsWith(".ts"))
    assert.include(references, "LockSpec.apply")
    assert.deepStrictEqual(references.filter((reference) => !isDeclared(reference)), [])
  })

  it.each(["Acquire.missing", "Missing.retry", "Acquire.enqueue", "Acquire.attemptsMax", "retry"])(
    "the reference check rejects %s, which does not name a function of that module",
    (reference) => assert.isFalse(isDeclared(reference))
  )
})
