/** Compares the public API of a client package with its snapshot. */
import { Record } from "effect"
import assert from "node:assert/strict"
import { basename } from "node:path"
import { difference, readSnapshot, type Surface } from "../../scripts/surface/Snapshot.ts"

/** Fails unless the given sections equal their snapshot. An unrecorded addition would be released unprotected. */
export const assertRecordedIn = (directory: string) => (current: Surface): void => {
  const recorded = Record.filter(readSnapshot(directory), (_, section) => section in current)
  const changes = [
    ...difference(recorded, current).map((entry) => `removed or changed: ${entry}`),
    ...difference(current, recorded).map((entry) => `not recorded: ${entry}`)
  ]
  const hint = `To record additions, run \`node scripts/surface/main.ts --${basename(directory)}\`.`
  assert.ok(changes.length === 0, [...changes, hint].join("\n"))
}
