#!/usr/bin/env sh
":" // ; export HOLDFAST_STARTED_IGNORING="$(grep SigIgn /proc/self/status 2>&1)"; exec node "$0" "$@"
/**
 * The `holdfast` command. It runs the TypeScript of `src/` in a clone, and what was built from it in the package, which
 * has no `src/`. A Node that is too old hands over to the one that `npm ci` has put beside us. It is JavaScript because
 * Node strips no types inside `node_modules`.
 */
import { spawn } from "node:child_process"
import { existsSync, lstatSync, mkdirSync } from "node:fs"
// All of it, because a Node that is too old lacks some of it, and must come far enough to hand over.
import module from "node:module"
import { constants, homedir, totalmem } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"

const source = new URL("../src/cli/main.ts", import.meta.url)
const built = new URL("../dist/effect/own/cli.cjs", import.meta.url)
const isClone = existsSync(source)
const ownNode = fileURLToPath(new URL("../node_modules/.bin/node", import.meta.url))

/** As `engines` in package.json: Node 23 ended before it had all that is needed. */
const isSupported = () => {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number)
  return major >= 24 || (major === 22 && minor >= 19)
}

/** Runs this file again under `node`, and ends as that process ends. */
const handOver = (/** @type {string} */ node) => {
  const child = spawn(node, process.argv.slice(1), { stdio: "inherit" })
  const passOn = (/** @type {NodeJS.Signals} */ signal) => {
    // A terminal has sent Ctrl-C to the whole foreground group already: passed on, it would count twice.
    if (signal !== "SIGINT" || !process.stdin.isTTY) child.kill(signal)
  }
  process.on("SIGINT", passOn).on("SIGTERM", passOn).on("SIGHUP", passOn)
  child.on(
    "error",
    (error) =>
      fail(`needs ${supported}, and cannot run ${node} (${error.message}). On Alpine Linux, install Alpine's own Node.`)
  )
  child.on("exit", (code, signal) => process.exit(code ?? 128 + constants.signals[signal ?? "SIGKILL"]))
}

const fail = (/** @type {string} */ message) => {
  process.stderr.write(`holdfast: ${message}\n`)
  process.exit(1)
}

/**
 * The heap of a node may take two thirds of the memory that it has, less what the process needs besides. V8 by itself
 * takes half, and 4 GB at most. It reads the limit when it starts, so this process becomes a new one of the same id. A
 * limit of your own, as a flag or in NODE_OPTIONS, stays.
 */
const fitHeap = () => {
  const options = [...process.execArgv, process.env["NODE_OPTIONS"]].join(" ")
  if (/--max[-_](old[-_]space|heap)[-_]size/.test(options)) return
  // Without a limit for the container or the service it is a number beyond any memory.
  const memory = Math.min(totalmem(), process.constrainedMemory() || Infinity) / 2 ** 20
  // `holdfast dev` runs several nodes on this machine.
  const own = memory / Number(process.env["HOLDFAST_DEV_NODES"] ?? 1)
  const heap = `--max-old-space-size=${Math.floor(Math.max(own / 2, own * 2 / 3 - 100))}`
  try {
    const args = [process.execPath, ...process.execArgv, heap, ...process.argv.slice(1)]
    // Node 22.19 starts the new process with an empty environment unless one is passed.
    process.execve?.(process.execPath, args, process.env)
  } catch {
    // Windows has no such call, and V8's limit stays.
  }
}

/** Node 22 says at each start that its SQLite is experimental. Every release of Holdfast is tested with it. */
const passOverSqlite = () => {
  const printers = process.listeners("warning")
  process.removeAllListeners("warning").on("warning", (warning) => {
    const isKnown = warning.name === "ExperimentalWarning" && warning.message.startsWith("SQLite ")
    if (!isKnown) { for (const print of printers) print(warning) }
  })
}

/**
 * A folder for compiled modules that nobody else can write to: who could would have code of his own run by this user.
 * Null if there is none, as for a service without a home.
 */
const ownCache = () => {
  try {
    const { LOCALAPPDATA, XDG_CACHE_HOME } = process.env
    const folder = join(XDG_CACHE_HOME || LOCALAPPDATA || join(homedir(), ".cache"), "holdfast")
    mkdirSync(folder, { recursive: true, mode: 0o700 })
    const { mode, uid } = lstatSync(folder)
    // Windows has other rights.
    const isOwn = process.getuid === undefined || (uid === process.getuid() && (mode & 0o022) === 0)
    return isOwn ? folder : null
  } catch {
    return null
  }
}

const supported = "Node 22.19 or later of 22, or Node 24 or later"

if (isSupported()) {
  if (process.argv[2] === "start") fitHeap()
  passOverSqlite()
  // Most of what a command takes to start is the compiling of its modules. NODE_COMPILE_CACHE says where else to keep
  // what is compiled, NODE_DISABLE_COMPILE_CACHE=1 keeps nothing.
  const cache = process.env["NODE_COMPILE_CACHE"] || ownCache()
  if (cache !== null) module.enableCompileCache(cache)
  await import((isClone ? source : built).href).catch((error) => {
    if (!isClone || error.code !== "ERR_MODULE_NOT_FOUND") throw error
    // With NODE_ENV=production `npm ci` alone installs nothing.
    fail(`run \`npm ci --include=dev\` in this clone first: ${error.message}`)
  })
} else if (existsSync(ownNode)) {
  handOver(ownNode)
} else {
  const cure = isClone ? ". `npm ci --include=dev` in this clone brings one" : ""
  fail(`needs ${supported}, and this is Node ${process.versions.node}${cure}`)
}
