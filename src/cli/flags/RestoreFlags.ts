/**
 * The flags that `snapshot restore` and `snapshot restore-kubernetes` share.
 */
import { Flag } from "effect/cli"
import { durationFlag } from "./DurationFlag.ts"

export const tokensAboveFlag = Flag.Int("tokens-above").pipe(
  Flag.filter((token) => token >= 0, () => "a fencing token: a whole number below 2^53"),
  Flag.withDescription("A token that the old cluster is known to have reached since the backup"),
  Flag.withMetavar("token")
)

export const restoreFlags = {
  longestTtl: durationFlag("longest-ttl").pipe(
    Flag.withDescription("The longest TTL in use since the backup; no lock is granted for at least this time"),
    Flag.withDefault(0)
  ),
  grantNow: Flag.Boolean("grant-now").pipe(
    Flag.withDescription("Grant locks immediately; use only if the old cluster and all its clients have stopped"),
    Flag.withDefault(false)
  ),
  forgetKeys: Flag.Boolean("forget-keys").pipe(
    Flag.withDescription(
      "Omit accounts and access keys, and create new ones with the cluster key; authentication stays enabled if it was"
    ),
    Flag.withDefault(false)
  )
}
