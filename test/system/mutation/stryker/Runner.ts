/**
 * A Vitest runner that runs test files on request, over HTTP. Its modules stay loaded, so a mutant costs only the tests
 * that reach it. A new Vitest worker would need several seconds for each mutant.
 */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { type RunnerTask, TestRunner, vi } from "vitest"
import { startTests } from "vitest/internal/browser"

export interface Request {
  readonly file: string
  /** The default is all tests of the file. */
  readonly testIds?: Array<string>
  readonly testTimeout: number
  /** A static mutant takes effect while modules are loaded. `hitLimit` ends an infinite loop through the mutant. */
  readonly mutant?: { readonly id: string; readonly isStatic: boolean; readonly hitLimit: number } | undefined
}

/** How often the code of each mutant ran, by the mutant's ID. */
type Hits = Readonly<Record<string, number>>

export interface Result {
  readonly failures: ReadonlyArray<string>
  readonly tests: ReadonlyArray<{ readonly id: string; readonly millis: number; readonly hits: Hits }>
  readonly staticHits: Hits
}

/** The global variable through which Stryker's instrumented code selects a mutant and reports coverage. */
const stryker = {
  activeMutant: undefined as string | undefined,
  currentTestId: undefined as string | undefined,
  hitCount: 0,
  hitLimit: Infinity,
  mutantCoverage: { static: {} as Hits, perTest: {} as Record<string, Hits> }
}
Object.assign(globalThis, { __stryker__: stryker })

export default class Runner extends TestRunner {
  /** The static mutant with which the modules were loaded. */
  #loadedMutant: string | undefined

  async onBeforeCollect(): Promise<void> {
    const server = createServer(async (request, response) => {
      response.setHeader("connection", "close").end(JSON.stringify(await this.#run(await json(request) as Request)))
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    process.stdout.write(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}\n`)
    await once(server, "close")
  }

  /** Runs the tests up to the first failure. */
  async #run({ file: filepath, mutant, testIds, testTimeout }: Request): Promise<Result> {
    const staticMutant = mutant?.isStatic ? mutant.id : undefined
    if (staticMutant !== this.#loadedMutant) vi.resetModules()
    this.#loadedMutant = staticMutant
    Object.assign(stryker, { activeMutant: mutant?.id, hitCount: 0, hitLimit: mutant?.hitLimit ?? Infinity })
    const tests: Array<Result["tests"][number]> = []
    let hasFailed = false
    const files = await startTests([{ filepath, ...testIds && { testIds } }], {
      config: { ...this.config, testTimeout, hookTimeout: testTimeout },
      importFile: (path, source) => this.importFile(path, source),
      extendTaskContext: (context) => this.extendTaskContext(context),
      onBeforeRunTask: (test) => {
        if (hasFailed) test.mode = "skip"
        if (test.mode === "run") stryker.currentTestId = test.id
      },
      onAfterRunTask: ({ id, result }) => {
        stryker.currentTestId = undefined
        hasFailed = result?.state === "fail"
        tests.push({ id, millis: result?.duration ?? 0, hits: stryker.mutantCoverage.perTest[id] ?? {} })
      }
    })
    vi.restoreAllMocks()
    return { failures: files.flatMap(failuresOf), tests, staticHits: stryker.mutantCoverage.static }
  }
}

const failuresOf = (task: RunnerTask): ReadonlyArray<string> => [
  ...task.result?.errors?.map(({ message }) => `${task.name}: ${message}`) ?? [],
  ...task.type === "suite" ? task.tasks.flatMap(failuresOf) : []
]
