/**
 * Decides when a leader sends an extra heartbeat, so that etcd watches at followers see a commit without delay.
 *
 * A follower learns of a commit from the leader's next message. While entries keep coming, they carry the commit index.
 * Only the last commit of a burst needs a heartbeat.
 */
import type { LatestKeyChanges } from "../lock/keys/Revisions.ts"

export class CommitAnnouncer {
  readonly #heartbeatMillis: number
  #announced: LatestKeyChanges = { any: 0, withEtcdClient: 0 }
  #announcedAtMillis = -Infinity

  constructor(heartbeatMillis: number) {
    this.#heartbeatMillis = heartbeatMillis
  }

  /**
   * Call when the leader has applied its whole log. The locks of other protocols are keys too, but their changes are
   * announced at most once per heartbeat interval, so that their requests cost no additional messages under load.
   */
  isDue(latest: LatestKeyChanges, now: () => number): boolean {
    if (latest.any === this.#announced.any) return false
    const nowMillis = now()
    const isRecent = nowMillis - this.#announcedAtMillis < this.#heartbeatMillis
    if (isRecent && latest.withEtcdClient === this.#announced.withEtcdClient) return false
    this.#announced = { ...latest }
    this.#announcedAtMillis = nowMillis
    return true
  }
}
