/** Thrown when the bytes of a lock state snapshot are truncated, corrupt or in an unsupported format. */
export class MalformedSnapshot extends Error {
  override readonly name = "MalformedSnapshot"

  constructor(reason: string) {
    super(`the snapshot of the lock state cannot be read: ${reason}`)
  }
}
