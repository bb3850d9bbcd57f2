/**
 * Generates the fixtures in `../fixtures` by running the source of the previous release. It only appends, and
 * skips bytes that any release has already contributed, so a second run changes nothing.
 */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { optionsOf } from "../../../../scripts/CommandLine.ts"
import { previous, unpackSource } from "../../../support/Release.ts"
import { loadGenerators } from "../../../system/upgrade/logs/randomLogs.ts"
import { type Derivation, derivedNames, type Encoding, fixtureFiles, fixturePath, readFixtures } from "../Fixture.ts"
import { messageFixtures } from "./messages.ts"
import { nameFixtures } from "./names.ts"
import { withOriginalNames } from "./renames.ts"
import { snapshotFixtures } from "./snapshots.ts"
import { loaderFor } from "./source.ts"

optionsOf("node test/compatibility/golden/generate/main.ts", {})

const identityOf = (subject: string, fixture: Encoding | Derivation): string =>
  JSON.stringify("bytes" in fixture ? [subject, fixture.call, fixture.bytes] : fixture)

const known = new Set(
  fixtureFiles().flatMap(({ release, subject }) =>
    readFixtures(release, subject).map((fixture) => identityOf(subject, fixture))
  )
)

const append = (release: string, subject: string, fixture: Encoding | Derivation): void => {
  if (known.has(identityOf(subject, fixture))) return
  known.add(identityOf(subject, fixture))
  mkdirSync(dirname(fixturePath(release, subject)), { recursive: true })
  appendFileSync(fixturePath(release, subject), `${JSON.stringify(fixture)}\n`)
}

/** Exports a release's private schema of snapshot records, which the completeness check needs. */
const exportRecordSchema = (directory: string): void =>
  appendFileSync(join(directory, "src/lock/snapshot/Format.ts"), "export { Extensions as BeyondSchema }\n")

const generate = async (release: string, directory: string): Promise<void> => {
  const before = known.size
  exportRecordSchema(directory)
  const load = withOriginalNames(loaderFor(directory))
  const encodings = [...await messageFixtures(load), ...await snapshotFixtures(load, await loadGenerators(directory))]
  for (const { subject, ...fixture } of encodings) append(release, subject, fixture)
  for (const fixture of await nameFixtures(load)) append(release, derivedNames, fixture)
  console.log(`${release}: ${known.size - before} new fixtures`)
}

const temporary = mkdtempSync(join(tmpdir(), "holdfast-golden-"))
try {
  await generate(previous.commit.slice(0, 7), unpackSource(previous, temporary))
} finally {
  rmSync(temporary, { recursive: true })
}
