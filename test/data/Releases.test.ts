/** The rules that each new row of the release table must follow. */
import { assert, it } from "@effect/vitest"
import packageJson from "../../package.json" with { type: "json" }
import {
  currentRelease,
  earlierReleases,
  oldestSupportedRelease,
  type Release,
  releases
} from "../../src/data/Releases.ts"

const stepOf = (from: Release, to: Release, versionOf: (release: Release) => number) =>
  Math.sign(versionOf(to) - versionOf(from))

it("the release table ends with the version of the package, and only its last row lacks a commit", () => {
  assert.strictEqual(currentRelease.name, packageJson.version)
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

it("this release raises the peer protocol and the API version, so that a later one can refuse its predecessor", () => {
  assert.isAbove(currentRelease.peerProtocol, oldestSupportedRelease.peerProtocol)
  assert.isAbove(currentRelease.httpApi, oldestSupportedRelease.httpApi)
})
