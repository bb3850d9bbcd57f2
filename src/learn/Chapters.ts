/**
 * The chapters in reading order. Each one defines the terms that it introduces.
 */
import type { Chapter } from "./chapters/Chapter.ts"
import { election } from "./chapters/Election.ts"
import { token } from "./chapters/FencingToken.ts"
import { figure8 } from "./chapters/Figure8.ts"
import { members } from "./chapters/Membership.ts"
import { partition } from "./chapters/Partition.ts"
import { quorum } from "./chapters/Quorum.ts"
import { replication } from "./chapters/Replication.ts"
import { snapshot } from "./chapters/Snapshot.ts"

export const chapters: ReadonlyArray<Chapter> = [
  election,
  quorum,
  replication,
  partition,
  token,
  snapshot,
  members,
  figure8
]
