/**
 * Turns a schema issue into an `InvalidRequest` that names the field and its valid values.
 *
 * The message never echoes the input, except for the name of an unknown field.
 */
import { SchemaAST, type SchemaIssue } from "effect"
import type { Field } from "../../api/FieldSchemas.ts"
import { InvalidRequest } from "../../api/Problems.ts"

export type Sentences = Readonly<Record<Field, string>>

export const toInvalidRequest = (
  issue: SchemaIssue.Issue,
  sentences: Sentences,
  textError: string
): InvalidRequest => {
  const { field, leaf } = firstIssueOf(issue)
  if (leaf._tag === "UnexpectedKey") return unknownField(field, knownFields(leaf))
  const sentence = sentences[field as Field] ?? "valid"
  const fault = field === "body" ? describeBodyError(leaf, textError) : describeFieldError(leaf)
  return new InvalidRequest({
    field,
    detail: `\`${field}\` ${fault === null ? "" : `${fault}, and `}must be ${sentence}.`
  })
}

// `InvalidValue` at the top level means that the body could not be parsed as JSON.
const describeBodyError = (leaf: SchemaIssue.Issue, textError: string): string =>
  leaf._tag === "InvalidValue" || textError === "is missing" ? textError : "has the wrong JSON type"

const describeFieldError = (leaf: SchemaIssue.Issue): string | null => {
  if (leaf._tag === "MissingKey") return "is missing"
  return leaf._tag === "InvalidType" && SchemaAST.isNumber(leaf.ast) ? "is not a number (omit the quotes)" : null
}

export const unknownField = (field: string, known: ReadonlyArray<string>): InvalidRequest => {
  const name = field.slice(0, unknownFieldLengthMax)
  const fields = known.length === 0 ? "" : ` Its fields are ${known.map((one) => `\`${one}\``).join(", ")}.`
  return new InvalidRequest({ field: name, detail: `\`${name}\` is not a field of this request.${fields}` })
}

const unknownFieldLengthMax = 64

interface FieldIssue {
  readonly field: string
  readonly leaf: SchemaIssue.Issue
}

// Finds the first schema issue. An issue that belongs to no particular field is attributed to the body.
const firstIssueOf = (issue: SchemaIssue.Issue, field?: string): FieldIssue => {
  switch (issue._tag) {
    case "Filter":
    case "Encoding":
      return firstIssueOf(issue.issue, field)
    case "Pointer": {
      // An unknown field is reported by its own name, also inside a list.
      const outer = issue.issue._tag === "UnexpectedKey" ? undefined : field
      return firstIssueOf(issue.issue, outer ?? String(issue.path[0]))
    }
    case "Composite":
      return firstIssueOf(issue.issues[0], field)
    case "AnyOf": {
      const faults = issue.issues.map((one) => firstIssueOf(one, field))
      return faults.find((fault) => !isOtherShape(fault)) ?? faults[0] ?? { field: field ?? "body", leaf: issue }
    }
    default:
      return { field: field ?? "body", leaf: issue }
  }
}

// An acquire has two variants, and the first requires `session`. If that is missing, the caller meant the second.
const isOtherShape = ({ field, leaf }: FieldIssue): boolean => field === "session" && leaf._tag === "MissingKey"

const knownFields = ({ ast }: SchemaIssue.UnexpectedKey): ReadonlyArray<string> =>
  SchemaAST.isObjects(ast) ? ast.propertySignatures.map(({ name }) => String(name)) : []
