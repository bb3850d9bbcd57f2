/** The areas of the server and of the TypeScript client: the files that Stryker mutates, and their tests. */
import type { Area } from "./Area.ts"
import { equivalents } from "./equivalents/TypeScript.ts"
import { mutantsOf } from "./stryker/Mutants.ts"

const areas = {
  "leases": {
    files: ["client/LeaseClock", "client/engine/{ClientSession,HeldLock,RevocationNotices}"],
    tests: [
      "client/{AbandonedSessions,Acquisition,AfterDelays,CanceledAcquires,CheckOnRead,ClientSession,ClosedClient}",
      "client/{Faults,ForceRelease,HeldLock,KeyRotation,LeaseClock,LeaseRules,MinimumHold,Orphans,OwnedClaim,Progress}",
      "client/{Reconnect,SessionCleanup,SessionPool,Shutdown,SlowLinks,WithLocks,WorkResults}"
    ]
  },
  "authorization": {
    files: [
      "access/Permissions",
      "server/access/{AccessConfirmation,AccessTableCatchUp,AuthorizationGuard,Caller,GuardedLocks,GuardedServices}",
      "server/access/{Principal,RequiredPermissions,RevocationWatcher}"
    ],
    tests: [
      "access/Permissions",
      "server/access/!(UnauthenticatedLimits)",
      "cluster/{RequiredAuthentication,RevokedPermissions}"
    ]
  },
  "write-queue": {
    files: ["node/{LogWriter,WriteQueue}"],
    tests: ["node/{LogWriter,RoleFaults,Turn,WriteQueue}", "cluster/{Disks,Scrubbing,Snapshots}"]
  },
  "streaming": {
    files: ["ports/http/streaming/*", "server/streams/*"],
    tests: ["ports/http/streaming/*", "server/streams/*", "cluster/StreamingApi"]
  },
  "comparison": {
    files: ["node/comparison/*"],
    tests: ["node/comparison/*", "cluster/Divergence"]
  },
  "scrubbing": {
    files: ["node/integrity/*", "storage/DirectFile", "storage/log/LogScrubber", "storage/log/verifier/OpenLogCheck"],
    tests: [
      "node/{Corruptions,Scrubber}",
      "storage/**/{DirectFile,LogScrubber,LogStoreSqlite.repair,OpenLogCheck}",
      "cluster/Scrubbing"
    ]
  }
}

export const typeScript = Object.entries(areas).map(([name, { files, tests }]): Area => ({
  name,
  needs: [],
  mutants: mutantsOf(files, tests),
  equivalents: equivalents[name] ?? []
}))
