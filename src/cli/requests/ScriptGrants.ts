/**
 * The grants that a script has taken with `acquire --shell`, which it keeps in an environment variable. They let
 * `release` find a token by the lock's name, and `acquire` determine whether an ended session has cost the script a
 * lock. `release` cannot change the variable, so only the cluster's history shows that a grant was released.
 */
import { Effect, Option, Redacted, Schema } from "effect"
import { createHash } from "node:crypto"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Send } from "./Failover.ts"

export const grantsVariable = "HOLDFAST_GRANTS"

const ScriptGrants = Schema.Struct({
  /** A digest of the session ID, because a script may change `HOLDFAST_SESSION` itself. */
  session: Schema.String,
  /** False if the session was opened in another way, and may therefore have other grants. */
  isComplete: Schema.Boolean,
  /** Oldest first. `needsToken` marks a grant that `release` must not find by its name. */
  grants: Schema.Array(Schema.Struct({ name: Schema.String, token: Schema.Natural, needsToken: Schema.Boolean }))
})
export type ScriptGrants = typeof ScriptGrants.Type

const Json = Schema.fromJsonString(ScriptGrants)

export const encode: (record: ScriptGrants) => string = Schema.encodeSync(Json)

const fromEnv = (): Option.Option<ScriptGrants> => Schema.decodeUnknownOption(Json)(process.env[grantsVariable])

/** The record of a session that this command has opened. */
export const empty = (session: SessionId): ScriptGrants => ({
  session: createHash("sha256").update(Redacted.value(session)).digest("hex").slice(0, 16),
  isComplete: true,
  grants: []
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
 * The record after an acquire with these arguments has failed, if it changes. A step that has timed out must not
 * release the grant of the same lock that it has inherited from its parent.
 */
export const afterFailure = (args: ReadonlyArray<string>): Option.Option<ScriptGrants> =>
  fromEnv().pipe(
    Option.filter(({ grants }) => grants.some(({ name }) => args.includes(name))),
    Option.map((record) => ({
      ...record,
      grants: record.grants.map((grant) => args.includes(grant.name) ? { ...grant, needsToken: true } : grant)
    }))
  )

/**
 * Removes the grants that were released. The history may have forgotten a grant, which then stays in the record only if
 * the session has ended: while a session lives, the lock was not lost with it.
 */
export const withoutReleased = (send: Send, record: ScriptGrants, session: "live" | "ended") =>
  Effect.filter(record.grants, ({ name, token }) =>
    Effect.map(
      send((client) => client.locks.historyNamed({ query: { name, consistency: "linearizable" } })),
      ({ history }) => {
        const hold = history.find((each) => each.token === token)
        return hold === undefined ? session === "ended" : hold.ended !== "released"
      }
    ), { concurrency: 8 }).pipe(Effect.map((grants): ScriptGrants => ({ ...record, grants })))
