/**
 * The programs that the user projects compile and run: one for each entry point, the first example of the README as
 * printed, and the examples of the API reference.
 */
import { randomUUID } from "node:crypto"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { examplesOf, programsOfManual } from "../../../scripts/reference/examples.ts"
import { entries, publicNamesOf } from "../../../scripts/reference/PublicName.ts"

/** The `host:port` addresses of the nodes, by protocol. */
export interface Nodes {
  readonly rpc: ReadonlyArray<string>
  readonly http: ReadonlyArray<string>
  readonly redis: ReadonlyArray<string>
  readonly etcd: ReadonlyArray<string>
}

export interface Use {
  /** The file name, without extension. */
  readonly name: string
  readonly code: string
  /** The expected output. */
  readonly expected: string
}

export const tsconfig = {
  compilerOptions: {
    strict: true,
    exactOptionalPropertyTypes: true,
    target: "es2022",
    lib: ["es2022", "esnext.disposable"],
    module: "nodenext",
    types: ["node"],
    skipLibCheck: true,
    outDir: "out"
  },
  include: ["*.ts"]
}

/** The README's first example, with only the addresses and the lock name changed. */
const readme = (root: string, nodes: Nodes): Use => {
  const [, code = "", expected = ""] = /```ts\n([\s\S]*?holdfast\/promise[\s\S]*?)```[\s\S]*?\n\n```\n([\s\S]*?)```/
    .exec(readFileSync(join(root, "README.md"), "utf8")) ?? []
  if (!code.includes("once(")) throw new Error("the README has no example of `once`")
  // Each project needs a lock that has not completed the key.
  const own = code.replace(/once\("[^"]+/, `$& ${randomUUID()}`)
  return { name: "readme", code: at(nodes)(own), expected }
}

/** Replaces the addresses of `npm start` in a program with those of the test cluster. */
const at = ({ http, rpc }: Nodes) => (code: string): string => {
  const http1 = http[0] ?? ""
  return code.replaceAll(/(?:"127\.0\.0\.1:708\d"(?:, )?)+/g, rpc.map((address) => JSON.stringify(address)).join(", "))
    .replaceAll("127.0.0.1:8081", http1)
}

const effectProgram = (nodes: Nodes): Use => ({
  name: "effect",
  expected: "true LockLost\n",
  code: `
    import { Effect, type Scope } from "effect"
    import { type AcquireError, CurrentLock, type Lock, LockClient, LockLost } from "holdfast"
    const program = Effect.gen(function*() {
      const locks = yield* LockClient
      const lock: Lock = yield* locks.tryAcquire("a", { ttl: "30 seconds" })
      const held: number = yield* locks.withLock("b")(Effect.flatMap(CurrentLock, ({ token }) => token))
      const typed: Effect.Effect<Lock, AcquireError, Scope.Scope> = locks.readLock("c", { wait: 100 })
      yield* typed.pipe(Effect.catchTag("LockHeld", ({ holders }) => Effect.die(holders.length)))
      console.log(held > (yield* lock.token), LockLost.name)
    })
    const layer = LockClient.layerRpc({ nodes: ${JSON.stringify(nodes.rpc)} })
    await Effect.runPromise(Effect.scoped(program).pipe(Effect.provide(layer)))
  `
})

/** A program that uses the Promise API. `nodes` are RPC addresses or HTTP URLs. */
const promiseProgram = (name: string, nodes: ReadonlyArray<string>): Use => ({
  name,
  expected: "LockHeld 1 true\n",
  code: `
    import { createClient, LockHeld, type Lock } from "holdfast/promise"
    await using client = await createClient({ nodes: ${JSON.stringify(nodes)}, ttl: "30 seconds" })
    await using lock: Lock = await client.acquire("a", { signal: AbortSignal.timeout(60_000) })
    const refused: unknown = await client.tryAcquire("a").catch((error: unknown) => error)
    if (!(refused instanceof LockHeld)) throw refused
    const token: number = await client.withLock("b", { permits: 2 }, async ({ token }) => token)
    console.log(refused._tag, refused.holders.length, token > lock.token)
  `
})

/** The simplest program that a new user would write. */
const firstProgram = (nodes: Nodes): Use => ({
  name: "obvious",
  expected: "done\n",
  code: `
    import { createClient } from "holdfast"
    await using client = await createClient({ nodes: ${JSON.stringify(nodes.rpc)} })
    console.log(await client.withLock("obvious", () => "done"))
  `
})

/** The parts of `holdfast/fencing` that need no `effect`, and compile without it. */
const fencing: Use = {
  name: "fencing",
  expected: "true HF001 412\n",
  code: `
    import { postgresqlFence, postgresqlStaleToken, requireLockToken } from "holdfast/fencing"
    import { makeFence, StaleToken, withFence } from "holdfast/fencing"
    const fence = makeFence()
    const enter = (token: number) => withFence(fence, "report", token, async () => token)
    const later: number = await enter(412)
    const refused: unknown = await enter(411).catch((error: unknown) => error)
    const token: number | null = refused instanceof StaleToken && refused.highest === later ? later : null
    const needsToken = requireLockToken({ inMemory: true, lock: () => "report" })
    const code: string = postgresqlStaleToken
    console.log(postgresqlFence.includes("holdfast_fence") && typeof needsToken === "function", code, token)
  `
}

/** Checks that `instanceof` recognizes errors across all entry points, whether imported or required. */
const errors = (nodes: Nodes): Use => ({
  name: "errors",
  expected: Object.keys(entries).flatMap((entry) => [`import ${entry}: true\n`, `require ${entry}: true\n`]).join(""),
  code: `
    import { Effect } from "effect"
    import { LockClient } from "holdfast"
    import { createRequire } from "node:module"
    const nodes = ${JSON.stringify(nodes.rpc)}
    const refused = Effect.gen(function*() {
      const locks = yield* LockClient
      yield* locks.tryAcquire("errors")
      return yield* Effect.flip(locks.tryAcquire("errors"))
    }).pipe(Effect.scoped)
    const refusalOf: Record<string, (face: any) => Promise<any>> = {
      "holdfast": (face) => Effect.runPromise(Effect.provide(refused, face.LockClient.layerRpc({ nodes })) as any),
      "holdfast/promise": async ({ createClient }) => {
        await using client = await createClient({ nodes })
        await using _lock = await client.tryAcquire("errors")
        return await client.tryAcquire("errors").catch((error: unknown) => error)
      },
      "holdfast/promise/testing": async ({ createTestCluster }) => {
        await using cluster = createTestCluster()
        const client = await cluster.createClient()
        await client.tryAcquire("errors")
        return await client.tryAcquire("errors").catch((error: unknown) => error)
      },
      "holdfast/testing": (face) => Effect.runPromise(Effect.provide(refused, face.TestCluster.layer()) as any),
      "holdfast/fencing": ({ makeFence }) => {
        const fence = makeFence()
        const enter = (token: number) => Effect.scoped(fence.enter("errors", token) as Effect.Effect<void>)
        return Effect.runPromise(Effect.andThen(enter(2), Effect.flip(enter(1))))
      }
    }
    const load = createRequire(import.meta.url)
    const faces: Array<{ readonly how: string; readonly entry: string; readonly face: any }> = []
    for (const entry of Object.keys(refusalOf)) {
      faces.push({ how: "import", entry, face: await import(entry) }, { how: "require", entry, face: load(entry) })
    }
    for (const { entry, face, how } of faces) {
      const error = await refusalOf[entry]!(face)
      const classes = faces.flatMap(({ face }) => face[error._tag] ?? [])
      console.log(\`\${how} \${entry}: \${classes.length > 1 && classes.every((one) => error instanceof one)}\`)
    }
  `
})

/** Runs all examples in sequence in one program. The output of the examples is ignored. */
const reference = (root: string, nodes: Nodes): ReadonlyArray<Use> => {
  const examples = examplesOf(publicNamesOf(root)).map(({ code, name }) => ({
    name,
    code: at(nodes)(code),
    expected: ""
  }))
  const imports = examples.map(({ name }) => `await import(${JSON.stringify(`./${name}.js`)})`)
  return [
    { name: "reference", code: `${imports.join("\n")}\nconsole.log("all ran")\nexport {}\n`, expected: "all ran\n" },
    ...examples
  ]
}

/** The programs for the Promise API, over both protocols. */
export const promisePrograms = (root: string, nodes: Nodes): ReadonlyArray<Use> => [
  readme(root, nodes),
  promiseProgram("promise", nodes.rpc),
  promiseProgram("promise-http", nodes.http.map((address) => `http://${address}`)),
  fencing
]

/** The programs to run, and the files that are only compiled or imported. */
export const programsOf = (
  root: string,
  nodes: Nodes
): { readonly run: ReadonlyArray<Use>; readonly extra: ReadonlyArray<Use> } => {
  const [all, ...examples] = reference(root, nodes)
  const manual = programsOfManual(root).map((program) => ({ ...program, expected: "" }))
  return {
    run: [...promisePrograms(root, nodes), firstProgram(nodes), effectProgram(nodes), errors(nodes), all!],
    extra: [...examples, ...manual]
  }
}

/** Whether the output is as expected, ignoring tokens and any earlier output of examples. */
export const matchesOutput = ({ expected }: Use, output: string): boolean =>
  withoutToken(output).endsWith(withoutToken(expected))

const withoutToken = (output: string) => output.replace(/(?<=fencing token )\d+/, "TOKEN")

/** A script for `node -e` that imports every entry point. */
export const importAll = `Promise.all(${
  JSON.stringify(Object.keys(entries))
}.map((entry) => import(entry))).then((all) => console.log(all.every((one) => Object.keys(one).length > 0)))`
