/**
 * Parses an accounts file: YAML or JSON, in any encoding and with any line endings that editors use. It reports all
 * errors at once, each with its line, and warns about valid values that are probably mistakes.
 */
import { Result, Schema } from "effect"
import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, parseDocument, visit } from "yaml"
import {
  AccountLimits,
  type DeclaredAccount,
  identitiesMax,
  type IdentityMapping,
  mappingOf
} from "../../access/AccessState.ts"
import { conflictsIn } from "../../access/AccountPlan.ts"
import { checked, permissionsMax } from "../../access/Permissions.ts"
import { describeConstraints, makeFields } from "../../api/FieldSchemas.ts"
import { defaults } from "../../api/Limits.ts"
import { nearestOf } from "../../config/SpellingSuggestion.ts"
import { decodeText } from "../../config/TextFile.ts"
import { doubtAbout, isAmbiguous } from "./AccountsWarnings.ts"

export interface FileError {
  /** Starts at 1. */
  readonly line: number
  readonly message: string
}

type Path = ReadonlyArray<string | number>

/** Records an error at a place in the document. */
type Report = (path: Path, message: string) => void

/** `warn` is called only for a valid file. */
export const parse = (
  bytes: Uint8Array,
  warn: (warning: FileError) => void = () => {}
): Result.Result<ReadonlyArray<DeclaredAccount>, ReadonlyArray<FileError>> => {
  const text = decodeText(bytes)
  if (Result.isFailure(text)) {
    return Result.fail([{ line: undecodableLine(bytes), message: `the accounts file ${text.failure}` }])
  }
  const lineCounter = new LineCounter()
  // With `stringKeys`, the account 007 does not become 7.
  const options = { lineCounter, merge: true, prettyErrors: false, stringKeys: true }
  // In YAML, a lone CR ends a line, but the library would continue a comment past it.
  const document = parseDocument(text.success.replace(/\r\n?/g, "\n"), options)
  const errors: Array<FileError> = []
  const lineOf = (offset: number) => Math.max(1, lineCounter.linePos(offset).line)
  const reportAt = (offset: number, message: string) => void errors.push({ line: lineOf(offset), message })
  for (const { code, message, pos: [offset] } of [...document.errors, ...document.warnings]) {
    reportAt(offset, code === "MULTIPLE_DOCS" ? "the file must contain only one YAML document" : message)
  }
  const content = errors.length > 0 ? undefined : contentOf(document, reportAt)
  const accounts = errors.length > 0
    ? []
    : readFile(content, (path, message) => reportAt(offsetOf(document, path), message))
  if (errors.length > 0) return Result.fail(errors.toSorted((a, b) => a.line - b.line))
  findWarnings(document, accounts, (offset, message) => warn({ line: lineOf(offset), message }))
  return Result.succeed(accounts)
}

const findWarnings = (
  document: Document,
  accounts: ReadonlyArray<DeclaredAccount>,
  warnAt: (offset: number, message: string) => void
): void => {
  visit(document, {
    Scalar: (_, { range, source = "", value }) => {
      if (typeof value !== "number" || !isAmbiguous(source)) return
      warnAt(range?.[0] ?? 0, `${source} is read as ${value}: write a limit with digits only, without a leading zero`)
    }
  })
  for (const { account, identities = [] } of accounts) {
    for (const [at, identity] of identities.entries()) {
      const doubt = doubtAbout(identity)
      if (doubt !== null) warnAt(offsetOf(document, ["accounts", account, "identities", at]), doubt)
    }
  }
}

const undecodableLine = (bytes: Uint8Array): number =>
  new TextDecoder().decode(bytes).split("\uFFFD")[0]!.split(/\r\n?|\n/).length

/** The library detects an alias without an anchor only here. An unquoted value that starts with `*` is an alias. */
const contentOf = (document: Document, reportAt: (offset: number, message: string) => void): unknown => {
  visit(document, {
    Alias: (_, alias) => {
      if (alias.resolve(document) !== undefined) return
      reportAt(alias.range?.[0] ?? 0, `*${alias.source} refers to no anchor: quote a value that starts with *`)
    }
  })
  return Result.getOrElse(Result.try((): unknown => document.toJS({ maxAliasCount: 10_000 })), (error) => {
    if (!String(error).includes("Unresolved alias")) reportAt(0, String(error))
  })
}

/** The position of the key or list item at this path, or of its nearest ancestor in the text. */
const offsetOf = (document: Document, path: Path): number => {
  if (path.length === 0) return 0
  const parent = document.getIn(path.slice(0, -1), true)
  const node = isMap(parent)
    ? parent.items.find(({ key }) => isScalar(key) && key.value === path.at(-1))?.key
    : isSeq(parent) && parent.items[Number(path.at(-1))]
  return (isNode(node) ? node.range?.[0] : undefined) ?? offsetOf(document, path.slice(0, -1))
}

const fields = makeFields(defaults)
const sentences = describeConstraints(defaults)

const readFile = (content: unknown, report: Report): ReadonlyArray<DeclaredAccount> => {
  const { accounts } = readMap(content, [], ["accounts"], report)
  // An empty or truncated file must not be mistaken for a request to remove every account.
  if (!isRecord(accounts)) {
    report(["accounts"], "`accounts` must be a map from names to accounts; write `accounts: {}` for none")
    return []
  }
  const declared = Object.entries(accounts).map(([name, value]) => readAccount(name, value, report))
  for (const { account, identity = 0, message } of conflictsIn(declared)) {
    report(["accounts", account, "identities", identity], message)
  }
  return declared
}

const readAccount = (account: string, value: unknown, report: Report): DeclaredAccount => {
  const path = ["accounts", account]
  if (!Schema.is(fields.account)(account)) report(path, `${JSON.stringify(account)} must be ${sentences.account}`)
  const known = ["permissions", "limits", "identities"]
  const { identities, limits, permissions, ...unknown } = readMap(value, path, known, report)
  // Only an explicit `[]` declares no permissions. A misspelled field has been reported, and is not also missing.
  const isMisspelled = Object.keys(unknown).some((name) => nearestOf(name, known) === "permissions")
  const min = isMisspelled || Array.isArray(permissions) ? 0 : 1
  return {
    account,
    may: readList(permissions, [...path, "permissions"], [min, permissionsMax], report, readPermission),
    limits: readLimits(limits, [...path, "limits"], report),
    identities: readList(identities, [...path, "identities"], [0, identitiesMax], report, readIdentity)
  }
}

const readPermission = (value: unknown, path: Path, report: Report): string => {
  // A lock name may start with a space, but in a file that is almost certainly a typo.
  if (typeof value !== "string" || /^[^:]*:\s/.test(value)) {
    report(path, "a permission must be a string without a space after the colon")
  } else Result.mapError(checked(value), (message) => report(path, message))
  return String(value)
}

const readLimits = (value: unknown, path: Path, report: Report): AccountLimits => {
  const limits = readMap(value, path, Object.keys(AccountLimits.fields), report)
  for (const [name, max] of Object.entries(limits)) {
    if (Schema.is(fields.limits)({ [name]: max })) continue
    report([...path, name], `\`${name}\` must be a whole number from 0 (unlimited) to 1000000000, without quotes`)
  }
  return limits
}

const readIdentity = (value: unknown, path: Path, report: Report): IdentityMapping => {
  const identity = readMap(value, path, ["issuer", "subject", "subjectPrefix"], report)
  const read = (name: keyof IdentityMapping): string => {
    const text = identity[name]
    if (Schema.is(fields[name])(text)) return text
    const isWildcard = name === "subject" && String(text).endsWith("*")
    const hint = typeof text === "number" ? ": quote it" : isWildcard ? ": use `subjectPrefix`" : ""
    report([...path, name], `\`${name}\` must be ${sentences[name]}${hint}`)
    // Unique, so that it causes no further error.
    return path.join(".")
  }
  const issuer = read("issuer")
  if (!("subjectPrefix" in identity)) return { issuer, subject: read("subject") }
  if ("subject" in identity) report(path, "an identity has either `subject` or `subjectPrefix`")
  return mappingOf({ issuer, subjectPrefix: read("subjectPrefix") })
}

/** An absent value counts as an empty map. */
const readMap = (value: unknown, path: Path, known: ReadonlyArray<string>, report: Report): Record<string, unknown> => {
  const expected = known.map((name) => `\`${name}\``).join(", ")
  if (!isRecord(value)) {
    if (value !== undefined && value !== null) report(path, `expected a map with ${expected}`)
    return {}
  }
  for (const name of Object.keys(value).filter((name) => !known.includes(name))) {
    const nearest = nearestOf(name, known)
    report(
      [...path, name],
      `unknown field \`${name}\`: ${nearest ? `did you mean \`${nearest}\`?` : `use ${expected}`}`
    )
  }
  return value
}

/** An absent value counts as an empty list. */
const readList = <A>(
  value: unknown,
  path: Path,
  [min, max]: readonly [number, number],
  report: Report,
  readItem: (item: unknown, path: Path, report: Report) => A
): ReadonlyArray<A> => {
  const items = value ?? []
  if (Array.isArray(items) && items.length >= min && items.length <= max) {
    return items.map((item, at) => readItem(item, [...path, at], report))
  }
  report(path, `\`${path.at(-1)}\` must be a list of ${min} to ${max} items`)
  return []
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
