/** The rules that each new row of the release table must follow. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { currentRelease, earlierReleases, type Release, releases } from "../../src/data/Releases.ts"

const stepOf = (from: Release, to: Release, versionOf: (release: Release) => number) =>
  Math.sign(versionOf(to) - versionOf(from))

it("the release table has the releases of the changelog, and only its last row lacks a commit", () => {
  const changelog = readFileSync(new URL("../../CHANGELOG.md", import.meta.url), "utf8")
  const sections = changelog.match(/(?<=^## )\d.+/gm)!.filter((name) => name !== currentRelease.name)
  assert.deepStrictEqual(sections.toReversed(), earlierReleases.map(({ name }) => name))
  assert.deepStrictEqual(releases.slice(0, -1), earlierReleases)
})

it("no version decreases, and a new snapshot format has a new entry format and peer protocol version", () => {
  for (const [at, from] of earlierReleases.entries()) {
    const to = releases[at + 1]!
    const snapshotStep = stepOf(from, to, ({ lockSnapshot }) => lockSnapshot)
    assert.isAtLeast(snapshotStep, 0, to.name)
    assert.strictEqual(stepOf(from, to, ({ entries }) => entries.at(-1)!), snapshotStep, to.name)
    // The version gate knows only a member's peer protocol version.
    assert.isAtLeast(stepOf(from, to, ({ peerProtocol }) => peerProtocol), snapshotStep, to.name)
    assert.isAtLeast(to.httpApi, from.httpApi, to.name)
  }
})
