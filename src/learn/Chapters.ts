/**
 * The chapters in reading order. Each one defines the terms that it introduces.
 */
import type { Chapter } from "./chapters/Chapter.ts"
import { cutOffLeader } from "./chapters/CutOff.ts"
import { election } from "./chapters/Election.ts"
import { figure8 } from "./chapters/Figure8.ts"
import { majority } from "./chapters/Majority.ts"
import { members } from "./chapters/Members.ts"
import { replication } from "./chapters/Replication.ts"
import { snapshot } from "./chapters/Snapshot.ts"
import { token } from "./chapters/Token.ts"

export const chapters: ReadonlyArray<Chapter> = [
  election,
  majority,
  replication,
  cutOffLeader,
  token,
  snapshot,
  members,
  figure8
]
