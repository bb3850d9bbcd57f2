/**
 * Runs the bundles of a short-lived command with V8's code cache. Node's compile cache is created before a module runs,
 * so it lacks all the functions that V8 compiles on their first call. This cache is created when a command exits.
 * A failed or skipped run compiles fewer functions, so its cache is provisional: the first successful run replaces it.
 *
 * A cache file has a CRC-32 of its data, and then the data. Its name has a CRC-32 of the source, because V8 checks
 * neither. A file that is missing, corrupt or rejected is replaced. Old files are removed whenever a cache is written,
 * and otherwise about once a month.
 */
import { lstatSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { Script } from "node:vm"
import { crc32 } from "node:zlib"

const checksumBytes = 4
const usageExitCode = 64
const ageMillisMax = 30 * 86_400_000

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

const commandFolder = /^[a-z][a-z-]*-v\d+\.\d+\.\d+\S*-\w+-\d+$/
const nodeFolder = /^v\d+\.\d+\.\d+\S*-\w+-[\da-f]{8}(-\d+)?$/
const cacheFile = /^[\da-f]{1,8}(\.provisional)?(\.\d+)?$/

const isOld = (/** @type {import("node:fs").Stats} */ { mtimeMs }) => Date.now() - mtimeMs > ageMillisMax

/**
 * Removes this user's old cache files, and follows no links. In a shared root, Node's compile cache may belong to other
 * programs. Folders stay, because another user could re-create one whose owner a running command has already checked.
 */
const removeOldFiles = (/** @type {string} */ root, /** @type {boolean} */ isShared) => {
  const ownEntries = (/** @type {string} */ folder, /** @type {ReadonlyArray<RegExp>} */ patterns) =>
    readdirSync(folder).filter((name) => patterns.some((pattern) => pattern.test(name))).flatMap((name) => {
      const path = join(folder, name)
      const stats = lstatSync(path, { throwIfNoEntry: false })
      return stats?.uid === (process.getuid?.() ?? 0) ? [{ path, stats }] : []
    })
  for (const folder of ownEntries(root, isShared ? [commandFolder] : [commandFolder, nodeFolder])) {
    if (!folder.stats.isDirectory()) continue
    for (const { path, stats } of ownEntries(folder.path, [cacheFile])) {
      if (stats.isFile() && isOld(stats)) rmSync(path, { force: true })
    }
  }
}

/**
 * Runs a CommonJS bundle, whose relative imports are bundles too. Each command needs its own `directory`. `isShared`
 * specifies whether other programs may use its parent.
 */
export const runWithCodeCache = (
  /** @type {string} */ entry,
  /** @type {string} */ directory,
  /** @type {boolean} */ isShared
) => {
  const requireBuiltin = createRequire(entry)
  /** @type {Map<string, { exports: object }>} */
  const modules = new Map()
  /** The scripts without a usable cache, by the path of their cache file. @type {Map<string, Script>} */
  const uncached = new Map()
  /** The scripts with only a provisional cache. @type {Map<string, Script>} */
  const provisional = new Map()

  /** @returns {object} */
  const load = (/** @type {string} */ filename) => {
    const loaded = modules.get(filename)
    if (loaded !== undefined) return loaded.exports
    const source = readFileSync(filename)
    const path = join(directory, crc32(source).toString(16))
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source}\n})`
    const final = readCache(path)
    const script = new Script(wrapped, { filename, cachedData: final ?? readCache(`${path}.provisional`) })
    if (script.cachedDataRejected !== false) uncached.set(path, script)
    else if (final === undefined) provisional.set(path, script)
    const [module, folder] = [{ exports: {} }, dirname(filename)]
    modules.set(filename, module)
    const require = (/** @type {string} */ id) => id.startsWith(".") ? load(join(folder, id)) : requireBuiltin(id)
    script.runInThisContext()(module.exports, require, module, filename, folder)
    return module.exports
  }

  process.on("exit", (code) => {
    if (code === usageExitCode) return
    const scripts = code === 0 ? [...uncached, ...provisional] : [...uncached]
    const [written, replaced] = code === 0 ? ["", ".provisional"] : [".provisional", ""]
    try {
      if (scripts.length === 0 && !isOld(lstatSync(directory))) return
      mkdirSync(directory, { recursive: true, mode: 0o700 })
      for (const [path, script] of scripts) {
        writeCache(path + written, script)
        rmSync(path + replaced, { force: true })
      }
      removeOldFiles(dirname(directory), isShared)
    } catch {
      // The disk is full or read-only. The command works without a cache.
    }
  })
  load(entry)
}
