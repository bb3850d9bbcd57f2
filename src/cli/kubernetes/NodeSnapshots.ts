/**
 * Queries running nodes through their snapshots. Only a snapshot has the cluster ID, and a node provides one even if it
 * has no leader or grants no locks yet.
 */
import { Effect, FileSystem } from "effect"
import { warn } from "../output/Print.ts"
import { readBackup } from "./Backup.ts"
import { type NodeData, type Step, TokenCounter } from "./Installation.ts"
import { type Kubectl, parse } from "./Kubectl.ts"

const saveScript = `key=/etc/holdfast-key/cluster.pem
if [ -e $key ]; then export HOLDFAST_CLUSTER_KEY_FILE=$key; fi
file=/tmp/snapshot-$$
trap 'rm -f $file' EXIT
holdfast snapshot save $file >/dev/null`

export const tokenCounter = (kubectl: Kubectl, pod: string): Step<TokenCounter> =>
  Effect.flatMap(kubectl.exec(pod, `${saveScript}\nholdfast snapshot inspect $file --json`), parse(TokenCounter))

/** A pod on a failed machine never responds. The export of its volume is checked instead. */
const snapshotTimeoutMillis = 60_000

/** Skips the nodes that provide no snapshot, with a warning. */
export const snapshots = (kubectl: Kubectl, name: string, replicas: number) =>
  Effect.all(
    Array.from(
      { length: replicas },
      (_, ordinal) =>
        download(kubectl.within(snapshotTimeoutMillis), `${name}-${ordinal}`).pipe(
          Effect.map((backup): ReadonlyArray<NodeData> => [{ ...backup, ordinal }]),
          Effect.catch(({ message }) => Effect.as(warn(`cannot inspect ${name}-${ordinal}: ${message}`), []))
        )
    ),
    { concurrency: "unbounded" }
  ).pipe(Effect.map((nodes) => nodes.flat()))

const download = Effect.fnUntraced(function*(kubectl: Kubectl, pod: string) {
  const fs = yield* FileSystem.FileSystem
  const file = `${yield* fs.makeTempDirectoryScoped({ prefix: "holdfast-" })}/${pod}`
  yield* fs.writeFile(file, yield* kubectl.exec(pod, `${saveScript}\ncat $file`))
  return yield* readBackup(file)
}, Effect.scoped)
