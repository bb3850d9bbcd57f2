/** Tests the extraction of release notes from the changelog. */
import { assert, describe, it } from "@effect/vitest"
import { coordinatesOf } from "../../../scripts/release/Coordinates.ts"
import { installationOf, notesOf } from "../../../scripts/release/notes.ts"

const changelog = `# Changelog

## Unreleased

- Later.

## 0.2.0 - 2026-12-19

### Features

- New: [how](docs/new.md), [why](https://example.com) and [where](#top).

## 0.2

- Something else.
`

describe("notesOf", () => {
  it("notesOf returns only the release's section, with relative links made absolute", () => {
    assert.strictEqual(
      notesOf(changelog, "0.2.0", "https://files"),
      "### Features\n\n- New: [how](https://files/docs/new.md), [why](https://example.com) and [where](#top).\n"
    )
  })

  it("notesOf returns null if the changelog has no section for the release", () => {
    assert.isNull(notesOf(changelog, "0.2.1", "."))
  })
})

it("the installation table has no command for a registry without a successful upload", () => {
  const table = installationOf(coordinatesOf("https://example.com/owner/name", "0.2.0")!, ["npm"])
  assert.include(table, "`npm install holdfast@0.2.0`")
  assert.include(table, "`docker pull example.com/owner/name:0.2.0`")
  assert.include(table, "| Python | Not published. Install it from a clone |")
  for (const name of ["Java", "Spring Boot"]) assert.include(table, `| ${name} | Attached to this release |`)
})
