/**
 * The grants that a script has taken with `acquire --shell`, which it keeps in an environment variable. They let
 * `release` find a token by the lock's name, and `acquire` determine whether an ended session has cost the script a
 * lock. `release` cannot change the variable, so only the cluster's history shows that a grant was released.
 */
import { Context, Effect, Option, Redacted, Schema } from "effect"
import { createHash } from "node:crypto"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { acquireWithin, problemOf } from "../../client/transport/HttpOperations.ts"
import type { Send } from "./Failover.ts"

export const grantsVariable = "HOLDFAST_GRANTS"

/** An acquire that may still be queued or granted, although its command has failed. */
const Unsettled = Schema.Struct({
  name: Schema.String,
  owner: Schema.String,
  mode: Schema.Literals(["exclusive", "shared"]),
  permits: Schema.Natural
})
export type Unsettled = typeof Unsettled.Type

/** The acquire of this command in an inherited session, from before it is sent until its outcome is known. */
export const InFlight = Context.Reference<{ acquire?: Unsettled | undefined }>("cli/InFlight", {
  defaultValue: () => ({})
})

const ScriptGrants = Schema.Struct({
  /** A digest of the session ID, because a script may change `HOLDFAST_SESSION` itself. */
  session: Schema.String,
  /** False if the session was opened in another way, and may therefore have other grants. */
  isComplete: Schema.Boolean,
  /** Oldest first. `needsToken` marks a grant that `release` must not find by its name. */
  grants: Schema.Array(Schema.Struct({ name: Schema.String, token: Schema.Natural, needsToken: Schema.Boolean })),
  unsettled: Schema.Array(Unsettled)
})
export type ScriptGrants = typeof ScriptGrants.Type

const Json = Schema.fromJsonString(ScriptGrants)

export const encode: (record: ScriptGrants) => string = Schema.encodeSync(Json)

const fromEnv = (): Option.Option<ScriptGrants> => Schema.decodeUnknownOption(Json)(process.env[grantsVariable])

/** The record of a session that this command has opened. */
export const empty = (session: SessionId): ScriptGrants => ({
  session: createHash("sha256").update(Redacted.value(session)).digest("hex").slice(0, 16),
  isComplete: true,
  grants: [],
  unsettled: []
})

/** The record of an existing session. */
export const of = (session: SessionId): ScriptGrants => {
  const unknown = { ...empty(session), isComplete: false }
  return fromEnv().pipe(Option.filter((record) => record.session === unknown.session), Option.getOrElse(() => unknown))
}

export const add = (record: ScriptGrants, name: string, token: number): ScriptGrants => ({
  ...record,
  grants: [...record.grants, { name, token, needsToken: false }]
})

/** The token of the latest grant of this lock. */
export const tokenOf = ({ grants }: ScriptGrants, name: string): number | undefined =>
  grants.findLast((grant) => grant.name === name && !grant.needsToken)?.token

/**
 * The record after an acquire with these arguments has failed, or null if it is unchanged. A step that has timed out
 * must not release the grant of the same lock that it has inherited from its parent.
 */
export const afterFailure = (session: SessionId, args: ReadonlyArray<string>, acquire: Unsettled | undefined) => {
  const { grants, unsettled, ...record } = of(session)
  if (acquire === undefined && !grants.some(({ name }) => args.includes(name))) return null
  return {
    ...record,
    grants: grants.map((grant) => args.includes(grant.name) ? { ...grant, needsToken: true } : grant),
    unsettled: acquire === undefined ? unsettled : [...unsettled, acquire]
  } satisfies ScriptGrants
}

/**
 * Withdraws the unsettled acquires of a live session. Nobody uses their grants, so a retry would wait forever behind
 * them while it renews the session. An acquire without a wait removes the owner's waiter, or returns its grant.
 */
export const withdrawUnsettled = (send: Send, session: SessionId, { unsettled }: ScriptGrants) =>
  Effect.forEach(
    unsettled,
    (acquire) =>
      send((client) => acquireWithin(client, { ...acquire, session, waitMs: 0, lockDelayMs: 0 })).pipe(
        Effect.flatMap(({ name, token }) =>
          send(({ locks }) => locks.releaseNamed({ payload: { name, session, token } }))
        ),
        Effect.catchIf((error) => provesNoClaim.has(problemOf(error)?._tag), () => Effect.void)
      ),
    { discard: true }
  )

const provesNoClaim = new Set<unknown>(["LockHeld", "ModeConflict", "NotHolder", "InvalidRequest", "Forbidden"])

/**
 * Removes the grants that were released. The history may have forgotten a grant, or omit one of many holders. Such a
 * grant stays in the record if it is still valid, or if it may have been lost with its session.
 */
export const withoutReleased = (send: Send, record: ScriptGrants, session: "live" | "ended") =>
  Effect.filter(
    record.grants,
    Effect.fnUntraced(function*({ name, token }) {
      const { history } = yield* send(({ locks }) =>
        locks.historyNamed({ query: { name, consistency: "linearizable" } })
      )
      const hold = history.find((each) => each.token === token)
      if (hold !== undefined) return hold.ended !== "released"
      return session === "ended" || (yield* send(({ locks }) => locks.checkNamed({ payload: { name, token } }))).valid
    }),
    { concurrency: 8 }
  ).pipe(Effect.map((grants): ScriptGrants => ({ ...record, grants, unsettled: [] })))
