/** The equivalent mutants of each TypeScript area. */
import type { Equivalent } from "../Area.ts"

export const equivalents: Readonly<Record<string, ReadonlyArray<Equivalent>>> = {
  leases: [
    {
      file: "HeldLock.ts",
      source: "return this.#expiresAt",
      change: "this.#expiresAt < Infinity -> true",
      reason: "The clock never reaches infinity. The condition only saves reading the clock."
    },
    {
      file: "RevocationNotices.ts",
      source: "deliver(notices, sentAt, handles)",
      change: "notices.length > 0 -> true",
      reason: "Without notices, the loop delivers nothing."
    }
  ],
  comparison: [
    {
      file: "Comparison.ts",
      source: "const fiberName",
      change: `"compare" -> ""`,
      reason: "The name of a fiber only has to be unique."
    }
  ],
  authorization: [
    {
      file: "GuardedLocks.ts",
      source: "const isForced =",
      change: `operation._tag === "Acquire" -> true`,
      reason: "Only an acquire has `takeBackMs`."
    },
    {
      file: "Caller.ts",
      source: "class PlainHttp",
      change: `"server/access/PlainHttp" -> ""`,
      reason: "The key of a service only has to be unique."
    },
    ...[`principal._tag === "InvalidKey" -> false`, `"InvalidKey" -> ""`].map((change) => ({
      file: "Principal.ts",
      source: "? undefined : principal.account",
      change,
      reason: "An invalid key has no `account`, so both branches yield undefined."
    }))
  ],
  streaming: [
    {
      file: "StreamingApi.ts",
      source: "server/http/StreamingApi",
      change: `"server/http/StreamingApi" -> ""`,
      reason: "The key of a service only has to be unique."
    }
  ]
}
