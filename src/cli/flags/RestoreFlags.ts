/**
 * The flags that `snapshot restore` and `snapshot restore-kubernetes` share.
 */
import { Flag } from "effect/cli"
import { durationFlag } from "./DurationFlag.ts"

export const switchFlag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const tokensAboveFlag = Flag.Int("tokens-above").pipe(
  Flag.filter((token) => token >= 0, () => "a fencing token: a whole number below 2^53"),
  Flag.withDescription("A number above every token ever issued; needed only if the clock's microseconds are not"),
  Flag.withMetavar("token"),
  Flag.withDefault(0)
)

/** See `RestoreDecisions.ts`. */
export const decisionFlags = {
  longestTtl: durationFlag("longest-ttl").pipe(
    Flag.withDescription(
      "The longest TTL or minimum hold that any client uses; no lock is granted for at least this time"
    ),
    Flag.optional
  ),
  grantNow: switchFlag(
    "grant-now",
    "Grant locks immediately; use only if the old cluster and all its clients have stopped, and no minimum hold is left"
  ),
  keepKeys: switchFlag("keep-keys", "Keep the backup's access keys and identities, even those revoked since"),
  forgetKeys: switchFlag(
    "forget-keys",
    "Omit accounts and access keys, and create new ones with the cluster key; authentication stays enabled if it was"
  ),
  acceptOldBackup: switchFlag("accept-old-backup", "Restore a backup that is over a year old: the clock is correct")
}
