/**
 * The access key of a test client. The client has no key until a test sets its permissions. From then on, the
 * production authorization code checks each of its operations.
 */
import { Effect, Result } from "effect"
import type { AccessCommand } from "../access/AccessCommand.ts"
import { checked } from "../access/Permissions.ts"
import type { RaftNode } from "../node/RaftNode.ts"
import type { Caller } from "../server/access/Caller.ts"

export class TestKey {
  /** The client's account, which is created when it first gets permissions. */
  readonly account: string
  /** The identity with which the client's requests are authorized. It reflects later changes of the key. */
  readonly caller: Caller
  readonly #node: Pick<RaftNode["Service"], "access" | "changeAccess">
  #hash: string | null = null

  constructor(account: string, node: Pick<RaftNode["Service"], "access" | "changeAccess">) {
    this.account = account
    this.#node = node
    const hash = () => this.#hash
    this.caller = {
      get key() {
        return hash()
      },
      isOperator: false,
      isPrivate: true,
      from: ""
    }
  }

  /** Sets the permissions of the client's access key. An empty list makes the key invalid. */
  allow(may: ReadonlyArray<string>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      for (const permission of may) {
        const problem = Result.match(checked(permission), { onSuccess: () => null, onFailure: (why) => why })
        if (problem !== null) return yield* Effect.die(new Error(problem))
      }
      const { account } = this
      this.#hash = may.length === 0 ? `no key of ${account}` : account
      if (may.length === 0) return
      const fields = { account, may, by: "test", from: "" }
      const change = (request: string): AccessCommand =>
        this.#node.access().account(account) === undefined
          ? { _tag: "MakeKey", ...fields, request, hash: account, endsAt: null }
          : { _tag: "SetRights", ...fields, request }
      yield* Effect.orDie(this.#node.changeAccess(change))
    })
  }
}
