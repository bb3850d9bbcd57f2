/**
 * `holdfast snapshot inspect`: verifies an entire backup and summarizes its contents.
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { type BackupFacts, inspect as inspectBackup } from "../../node/backup/Inspect.ts"
import { jsonFlag } from "../flags/NodesFlag.ts"
import { duration, size } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { table } from "../output/Table.ts"

const flags = {
  json: jsonFlag,
  file: Argument.String("file").pipe(Argument.withDescription("A file written by `snapshot save`"))
}

export const inspect = Command.make(
  "inspect",
  flags,
  ({ file, json }) => Effect.flatMap(inspectBackup(file), (facts) => show(json, facts, textOf(facts)))
).pipe(Command.withDescription("Verify a backup and summarize its contents"))

const textOf = (facts: BackupFacts): string => {
  const { bytes, clusterId, file, index, lastToken, locks, longestTtlMs, release, sessions, sha256, term } = facts
  const style = styleFor(process.stdout)
  const longest = longestTtlMs === 0 ? "" : `; the longest TTL is ${duration(longestTtlMs)}`
  const lines = [
    ["file", `${file}, ${size(bytes)}, verified; written by Holdfast ${release}`],
    ["SHA-256", sha256],
    ["cluster", clusterId],
    ["entry", `${index} of term ${term}`],
    ["locks", `${locks}, in ${sessions} ${sessions === 1 ? "session" : "sessions"}${longest}`],
    ["token", `${lastToken} is the last one issued`]
  ].map(([name = "", value = ""]) => `${style("bold", name.padEnd(8))}  ${value}`)
  const members = table(
    ["node", "role", "Raft"],
    facts.members.map(({ nodeId, raft, voter }) => ({
      color: voter ? "cyan" : "yellow",
      cells: [nodeId, voter ? "voter" : "learner", raft]
    })),
    style
  )
  return [...lines, "", members].join("\n")
}
