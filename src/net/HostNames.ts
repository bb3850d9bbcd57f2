/**
 * Resolves host names with the system resolver (/etc/hosts and DNS). Nodes and clients resolve a name before they
 * connect, so that the connect timeout does not include the lookup.
 *
 * A DNS server may be slow or down, so the last addresses of each name are cached. They are used when a lookup is slow
 * or fails.
 */
import { Context, Deferred, Effect } from "effect"
import { lookup } from "node:dns"
import { isIP } from "node:net"
import { isWorkerd } from "./Runtime.ts"

/** Resolves a host name. The callback receives either an error or a non-empty list of addresses. */
export type Resolve = (host: string, done: (error: Error | null, addresses: ReadonlyArray<string>) => void) => void

const systemResolver: Resolve = (host, done) =>
  lookup(host, { all: true }, (error, found) => done(error, error === null ? found.map(({ address }) => address) : []))

/**
 * workerd resolves a name when it connects. Its `node:dns` would query a public server, and its requests cannot share
 * a pending lookup.
 */
const needsLookup = (host: string): boolean => !isWorkerd && isIP(host) === 0

interface CacheEntry {
  /** The result of the last successful lookup. */
  addresses: ReadonlyArray<string>
  /** The DNS lookup in flight. Concurrent callers share it, because each lookup occupies a thread. */
  lookup: Deferred.Deferred<void, Error> | null
}

/** The timeout for a DNS lookup. By default, the system resolver waits five seconds for each DNS server. */
const lookupMillisMax = 15_000

/** The shorter DNS timeout for a name that already has cached addresses. */
const cachedLookupMillisMax = 500

/** The cache size limit. Most host names come from the configuration, but other nodes can announce more. */
const namesMax = 256

export class HostNames {
  readonly #resolve: Resolve
  readonly #names = new Map<string, CacheEntry>()

  constructor(resolve: Resolve) {
    this.#resolve = resolve
  }

  /** Resolves a host name to a non-empty list of addresses. */
  find(host: string): Effect.Effect<ReadonlyArray<string>, Error> {
    if (!needsLookup(host)) return Effect.succeed([host])
    return Effect.suspend(() => {
      const name = this.#entryOf(host)
      const isKnown = name.addresses.length > 0
      return this.#lookUp(host, name, isKnown ? cachedLookupMillisMax : lookupMillisMax).pipe(
        Effect.catch((error) => isKnown ? Effect.void : Effect.fail(error)),
        Effect.map(() => name.addresses)
      )
    })
  }

  /** The addresses from the last successful lookup of a host name, if any. */
  known(host: string): ReadonlyArray<string> {
    return this.#names.get(host)?.addresses ?? []
  }

  /** Waits for a fresh DNS lookup, bypassing the cache. Used before calling an API that does its own resolution. */
  awaitLookup(host: string): Effect.Effect<void> {
    if (!needsLookup(host)) return Effect.void
    return Effect.ignore(Effect.suspend(() => this.#lookUp(host, this.#entryOf(host), lookupMillisMax)))
  }

  #lookUp(host: string, name: CacheEntry, duration: number): Effect.Effect<void, Error> {
    return Effect.timeoutOrElse(Deferred.await(name.lookup ?? this.#startLookup(host, name)), {
      duration,
      orElse: () => Effect.fail(Object.assign(new Error("DNS lookup timed out"), { code: "EAI_AGAIN" }))
    })
  }

  #startLookup(host: string, name: CacheEntry): Deferred.Deferred<void, Error> {
    const started = name.lookup = Deferred.makeUnsafe<void, Error>()
    this.#resolve(host, (error, addresses) => {
      name.lookup = null
      if (error === null) name.addresses = addresses
      Deferred.doneUnsafe(started, error === null ? Effect.void : Effect.fail(error))
    })
    return started
  }

  #entryOf(host: string): CacheEntry {
    const known = this.#names.get(host)
    if (known !== undefined) return known
    const [first] = this.#names.keys()
    if (first !== undefined && this.#names.size >= namesMax) this.#names.delete(first)
    const name: CacheEntry = { addresses: [], lookup: null }
    this.#names.set(host, name)
    return name
  }
}

const processWide = new HostNames(systemResolver)

/** The host name cache, which the whole process shares. Tests provide a cache with a fake resolver. */
export const CurrentHostNames = Context.Reference<HostNames>("net/HostNames", {
  defaultValue: () => processWide
})

/** Resolves a host name to a non-empty list of addresses, using the shared cache. */
export const find = (host: string): Effect.Effect<ReadonlyArray<string>, Error> =>
  Effect.flatMap(CurrentHostNames, (names) => names.find(host))

/** Adds a host's IP addresses. Callers start their connection timeout after this step, so DNS time is excluded. */
export const resolveHost = <To extends { readonly host: string }>(
  to: To
): Effect.Effect<To & { readonly addresses: ReadonlyArray<string> }, Error> =>
  Effect.map(find(to.host), (addresses) => ({ ...to, addresses }))
