/**
 * Distinguishes a recovery from a rehearsal: only a node that is restored at the address of a member replaces the old
 * cluster.
 */
import { Effect, Option } from "effect"
import { parseAddress } from "../../config/PeerList.ts"
import * as HostNames from "../../net/HostNames.ts"
import type { Member } from "../../raft/Membership.ts"

/** Whether `raft` is the address of one of the members, under the same host name or another. */
export const includes = Effect.fnUntraced(function*(members: ReadonlyArray<Member>, raft: string) {
  const own = Option.getOrThrow(parseAddress(raft))
  const hosts = members.flatMap((member) => Option.toArray(parseAddress(member.raft)))
    .filter(({ port }) => port === own.port).map(({ host }) => host)
  if (hosts.length === 0 || hosts.includes(own.host)) return hosts.length > 0
  const [ours = [], ...theirs] = yield* Effect.forEach([own.host, ...hosts], resolve, { concurrency: "unbounded" })
  return theirs.flat().some((address) => ours.includes(address))
})

/** The name of a lost machine may no longer exist. */
const resolve = (host: string) => Effect.orElseSucceed(HostNames.find(host), (): ReadonlyArray<string> => [])
