/**
 * Runs the bundles of a short-lived command with V8's code cache. Node's compile cache is created before a module runs,
 * so it lacks all the functions that V8 compiles on their first call. This cache is created after a successful run.
 *
 * A cache file has a CRC-32 of its data, and then the data. Its name has a CRC-32 of the source, because V8 checks
 * neither. A file that is missing, corrupt or rejected is replaced.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { Script } from "node:vm"
import { crc32 } from "node:zlib"

const checksumBytes = 4

const readCache = (/** @type {string} */ path) => {
  try {
    const file = readFileSync(path)
    const data = file.subarray(checksumBytes)
    return file.readUInt32LE() === crc32(data) ? data : undefined
  } catch {
    return undefined
  }
}

/** Replaces the file atomically, because other processes may be reading it. */
const writeCache = (/** @type {string} */ path, /** @type {Script} */ script) => {
  const temporary = `${path}.${process.pid}`
  const data = script.createCachedData()
  const checksum = Buffer.alloc(checksumBytes)
  checksum.writeUInt32LE(crc32(data))
  try {
    writeFileSync(temporary, Buffer.concat([checksum, data]), { mode: 0o600 })
    renameSync(temporary, path)
  } finally {
    rmSync(temporary, { force: true })
  }
}

/** Runs a CommonJS bundle, whose relative imports are bundles too. Each command needs its own `directory`. */
export const runWithCodeCache = (/** @type {string} */ entry, /** @type {string} */ directory) => {
  const requireBuiltin = createRequire(entry)
  /** @type {Map<string, { exports: object }>} */
  const modules = new Map()
  /** The scripts without a usable cache, by the path of their cache file. @type {Map<string, Script>} */
  const uncached = new Map()

  /** @returns {object} */
  const load = (/** @type {string} */ filename) => {
    const loaded = modules.get(filename)
    if (loaded !== undefined) return loaded.exports
    const source = readFileSync(filename)
    const path = join(directory, crc32(source).toString(16))
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source}\n})`
    const script = new Script(wrapped, { filename, cachedData: readCache(path) })
    if (script.cachedDataRejected !== false) uncached.set(path, script)
    const [module, folder] = [{ exports: {} }, dirname(filename)]
    modules.set(filename, module)
    const require = (/** @type {string} */ id) => id.startsWith(".") ? load(join(folder, id)) : requireBuiltin(id)
    script.runInThisContext()(module.exports, require, module, filename, folder)
    return module.exports
  }

  process.on("exit", (code) => {
    if (code !== 0 || uncached.size === 0) return
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 })
      for (const [path, script] of uncached) writeCache(path, script)
    } catch {
      // The disk is full or read-only. The command works without a cache.
    }
  })
  load(entry)
}
