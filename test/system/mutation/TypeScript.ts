/**
 * The areas of the server and of the TypeScript client: the files that Stryker mutates, and their unit tests. Cluster
 * tests are omitted, because each surviving mutant would run all of them.
 *
 * Stryker's instrumenter generates the mutants, and one Vitest process switches between them. They are not
 * type-checked, so the score includes mutants that the type checker would also reject.
 */
import type { Area } from "./Area.ts"
import { equivalents } from "./equivalents/TypeScript.ts"
import { mutantsOf } from "./stryker/Mutants.ts"

const areas = {
  "leases": {
    files: ["client/LeaseClock", "client/engine/{ClientSession,HeldLock,LeaseFractions,RevocationNotices}"],
    tests: [
      "client/{AbandonedSessions,Acquisition,AfterDelays,CanceledAcquires,CheckOnRead,ClientSession,HeldLock}",
      "client/{KeyRotation,LeaseClock,LossDiagnosis,Orphans,OwnedClaim,SessionCleanup,SlowLinks}",
      "client/{MinimumHold,Reentrancy,Shutdown,streaming/IdleSessions}"
    ]
  },
  "authorization": {
    files: [
      "access/Permissions",
      "server/access/{AccessConfirmation,AccessTableCatchUp,AuthorizationGuard,Caller,GuardedLocks,GuardedServices}",
      "server/access/{Principal,RequiredPermissions,RevocationWatcher}"
    ],
    tests: ["access/Permissions", "server/access/!(ExpiryWarnings|*.slow)"]
  },
  "write-queue": {
    files: ["node/{LogWriter,WriteQueue}"],
    tests: ["node/{LogWriter,WriteQueue}"]
  },
  "streaming": {
    files: ["ports/http/streaming/*", "server/streams/*"],
    tests: ["ports/http/streaming/*", "server/streams/*"]
  },
  "comparison": {
    files: ["node/comparison/*"],
    tests: ["node/comparison/*"]
  },
  "scrubbing": {
    files: ["node/integrity/*", "storage/DirectFile", "storage/log/LogScrubber", "storage/log/verifier/OpenLogCheck"],
    tests: ["node/{Corruptions,LogWriter,Scrubber}", "storage/**/{DirectFile,LogScrubber,OpenLogCheck}"]
  }
}

export const typeScript = Object.entries(areas).map(([name, { files, tests }]): Area => ({
  name,
  needs: [],
  mutants: mutantsOf(files, tests),
  equivalents: equivalents[name] ?? []
}))
