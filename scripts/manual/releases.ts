/** Generates the table of releases and their format versions. */
import { releases } from "../../src/data/Releases.ts"
import type { Table } from "./table.ts"

export const releasesTable: Table = {
  source: "src/data/Releases.ts",
  columns: ["release", "`Holdfast-Api`", "peer protocol", "log entry", "lock snapshot"],
  rows: releases.map(({ entries, httpApi, lockSnapshot, name, peerProtocol }) => [
    name,
    httpApi === 1 ? "absent" : httpApi,
    peerProtocol,
    entries.at(-1)!,
    lockSnapshot
  ])
}
