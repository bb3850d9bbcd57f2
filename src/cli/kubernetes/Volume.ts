/**
 * Reads and changes a node's volume through a pod that mounts it.
 *
 * The pods' `node.sh` starts a node in the directory `restored` if that exists.
 */
import { DateTime, Effect, FileSystem, Path, Schema, Stream } from "effect"
import { withMinimumHolds } from "../../node/backup/MinimumHolds.ts"
import { unconfirmed } from "../../storage/SuccessionMarkers.ts"
import { writeAtomically } from "../AtomicFile.ts"
import { type Backup, readBackup } from "./Backup.ts"
import { type Contents, RestoreStopped, type StageOptions, type Volume } from "./Installation.ts"
import { type Kubectl, parse } from "./Kubectl.ts"

export interface Mount {
  readonly ordinal: number
  readonly pod: string
  readonly claim: string
  readonly nodeId: string
  /** Whether the claim remains from a time when the StatefulSet was larger. */
  readonly isScaledAway: boolean
}

/** The volumes save their exports in `exportDir`, with the time of this call in the file names. */
export const makeFactory = Effect.fnUntraced(function*(kubectl: Kubectl, exportDir: string) {
  const services = yield* Effect.context<FileSystem.FileSystem | Path.Path>()
  const path = yield* Path.Path
  const time = DateTime.formatIso(yield* DateTime.now).replaceAll(/[-:]|\.\d+/g, "")
  return (mount: Mount): Volume => {
    const { claim, ordinal, pod } = mount
    const file = path.join(exportDir, `${claim}-${time}.backup`)
    const change = (script: string) => Effect.asVoid(kubectl.exec(pod, `${prelude}\n${script}\nflush`))
    return {
      ordinal,
      claim,
      export: Effect.provideContext(exportData(kubectl, mount, file), services),
      stage: (...args) => Effect.provideContext(stage(kubectl, mount, ...args), services),
      activate: change(activateScript),
      clear: change("delete_data")
    }
  }
})

/** The issuers may be down, so their keys are kept. Data that was set aside is kept because no export contains it. */
const prelude = `cd "$HOLDFAST_DATA_DIR"
flush() { node -e 'fs.fsyncSync(fs.openSync("."))'; }
delete_data() {
  find . -mindepth 1 -maxdepth 1 ! -name issuer-keys.json ! -name lost+found ! -name 'set-aside-*' "$@" \\
    -exec rm -rf {} +
}
current=.
# An interrupted activation leaves the node's data in "replaced".
if [ -d replaced ] && [ ! -d restored ]; then mv replaced restored; fi
if [ -d restored ]; then current=restored; fi`

const activateScript = `rm -rf replaced
if [ -e $current/issuer-keys.json ]; then cat $current/issuer-keys.json >staged/issuer-keys.json; fi
if [ -d restored ]; then mv restored replaced; fi
mv staged restored
flush
delete_data ! -name restored`

/** The last line is the outcome, so that a failure of kubectl is never mistaken for an empty or unreadable volume. */
const exportScript = `${prelude}
stores=$(find $current -maxdepth 1 -name 'log.*' -o -name snapshots -o -name 'admitted-*')
if [ -z "$stores" ]; then echo empty
elif holdfast snapshot save /tmp/export --data-dir "$PWD/$current" 2>&1; then echo saved
else echo failed
fi`

const orStop = Effect.mapError(({ message }: { readonly message: string }) => new RestoreStopped({ message }))

const exportData = Effect.fnUntraced(function*(kubectl: Kubectl, { ordinal, pod }: Mount, file: string) {
  const lines = String(yield* kubectl.exec(pod, exportScript)).trim().split("\n")
  const outcome = lines.pop()
  const reason = lines.join("\n")
  // A node that waits to join has created its log, but has no entries.
  if (outcome === "empty" || /The log in \S+ is empty/.test(reason)) return { _tag: "Empty" } satisfies Contents
  if (outcome === "failed") return { _tag: "Unreadable", reason } satisfies Contents
  const facts = yield* writeAtomically(file, Stream.fromEffect(kubectl.exec(pod, "cat /tmp/export")), readBackup)
  return { _tag: "Exported", data: { ...facts, file, ordinal } } satisfies Contents
}, orStop)

/** The procedure has stopped all old nodes itself, so the restored node need not ask them. */
const stageScript = `${prelude}
cat >/tmp/backup
rm -rf staged
node_id=$1
shift
holdfast snapshot restore /tmp/backup --json --data-dir "$PWD/staged" --node-id "$node_id" \\
  --raft "$node_id.\${node_id%-*}.$POD_NAMESPACE.svc:9081" "$@"
rm -f staged/${unconfirmed}`

const Staged = Schema.Struct({ clusterId: Schema.String, lastToken: Schema.Struct({ restored: Schema.Int }) })

const stage = Effect.fnUntraced(
  function*(kubectl: Kubectl, mount: Mount, backup: Backup, options: StageOptions, later: ReadonlyArray<Backup>) {
    const { acceptOldBackup, forgetKeys, grantNow, longestTtl, tokensAbove } = options
    const args = [
      mount.nodeId,
      `--tokens-above=${tokensAbove}`,
      grantNow ? "--grant-now" : `--longest-ttl=${longestTtl}ms`,
      forgetKeys ? "--forget-keys" : "--keep-keys",
      ...acceptOldBackup ? ["--accept-old-backup"] : []
    ]
    const bytes = yield* withMinimumHolds(backup.file, later.map(({ file }) => file))
    const staged = yield* Effect.flatMap(kubectl.exec(mount.pod, stageScript, args, bytes), parse(Staged))
    return { clusterId: staged.clusterId, lastToken: staged.lastToken.restored }
  },
  orStop
)
