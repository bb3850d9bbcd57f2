/**
 * The releases, and the newest version of each format that they support. The codecs, the version gate, the downgrade
 * notice, the upgrade tests and the tables of the manual are derived from this table.
 *
 * The last row describes this source. Earlier rows never change, and the golden tests pin their bytes independently.
 */

export interface Release {
  /** The version number. The first three releases share one, so their names include the commit. */
  readonly name: string
  /** Null in the last row, because a commit cannot contain its own hash. */
  readonly commit: string | null
  /** A new snapshot format also needs a new entry format and a new peer protocol version. */
  readonly lockSnapshot: number
  /** The entry formats that belong to `lockSnapshot`. If there are two, only the second has access table commands. */
  readonly entries: readonly [number, number?]
  readonly peerProtocol: number
  /** The value of the `Holdfast-Api` header. Version 1 has no header. */
  readonly httpApi: number
}

export const releases = [
  {
    name: "0.1.0+3bde2ce",
    commit: "3bde2ce8d346a815617e5aa2d5850d33424d4818",
    lockSnapshot: 2,
    entries: [3],
    peerProtocol: 2,
    httpApi: 1
  },
  {
    name: "0.1.0+fbe002c",
    commit: "fbe002cc1844c48cf48481c95eb46bad74407a58",
    lockSnapshot: 3,
    entries: [4, 5],
    peerProtocol: 3,
    httpApi: 2
  },
  {
    name: "0.1.0+5a4fc2e",
    commit: "5a4fc2ef0466607ddd6fd3574683ee198d6c178b",
    lockSnapshot: 4,
    entries: [6, 7],
    peerProtocol: 4,
    httpApi: 3
  },
  {
    name: "0.2.0",
    commit: "1a36456c00a08dbf36ce480c3654841658f98e6e",
    lockSnapshot: 5,
    entries: [8],
    peerProtocol: 5,
    httpApi: 3
  },
  {
    name: "0.3.0",
    commit: "9abcee2cb610f508665053651fcce422ae938e47",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 6,
    httpApi: 4
  },
  {
    name: "0.4.0",
    commit: "13d10450f646880464a8ad99048f7d43ebb25800",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 6,
    httpApi: 5
  },
  {
    name: "0.5.0",
    commit: "4f0c60c35f7ed496081581a81e5e7cf1cac408aa",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 7,
    httpApi: 6
  },
  {
    name: "0.6.0",
    commit: "437942da71e17e63e39e25b29256f21f3604cb6b",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 7,
    httpApi: 6
  },
  {
    name: "0.7.0",
    commit: "4b03cb6588cddca2e6a86992e19986ac9ab31072",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 7,
    httpApi: 6
  },
  {
    name: "0.8.0",
    commit: "1f999b780e77b0bc38f187a6ae3681f60fbb1188",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 8,
    httpApi: 6
  },
  {
    name: "0.9.0",
    commit: "7e65dc8b4b5a630f325dd36654190c30969893d5",
    lockSnapshot: 6,
    entries: [9],
    peerProtocol: 8,
    httpApi: 6
  },
  { name: "0.10.0", commit: null, lockSnapshot: 7, entries: [10], peerProtocol: 9, httpApi: 7 }
] as const satisfies ReadonlyArray<Release>

export const currentRelease: Release = releases[releases.length - 1]!

/** Oldest first. */
export const earlierReleases = releases.filter((release) => release.commit !== null)

/** Nodes and clients of older releases are refused. The data of every release stays readable. */
export const oldestSupportedRelease: Release = earlierReleases.at(-1)!

export type LockSnapshotFormat = typeof releases[number]["lockSnapshot"]

/** The release that introduced each lock snapshot format. */
export const firstReleaseWith = Object.fromEntries<Release>(
  releases.toReversed().map((release) => [release.lockSnapshot, release])
) as Readonly<Record<LockSnapshotFormat, Release>>
