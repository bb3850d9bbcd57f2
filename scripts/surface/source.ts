/**
 * Finds the public names that are defined inline, where they are used: metrics, log fields, spans, JSON
 * output, environment variables and the routes outside the API. Running a node would reveal only the ones that the run
 * happens to reach, so this module reads the source and the types of its expressions.
 */
import { globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"
import {
  type CallExpression,
  isCallExpression,
  isIdentifier,
  isObjectLiteralExpression,
  isPropertyAccessExpression,
  isPropertyAssignment,
  isStringLiteral,
  type Node
} from "typescript/ast"
import { type Checker, type Project, SignatureKind, type Type } from "typescript/sync"
import { publicOperationName } from "./product.ts"
import { TypeWalker } from "./TypeWalker.ts"

type Entries = ReadonlyArray<string>

/** The excluded folders. The simulators and the browser pages have no public names of their own. */
const exclude = ["src/sim/**", "src/spec/**", "src/learn/**", "src/dashboard/**"]

export const scanSource = (
  { checker, program }: Project,
  root: string
): Readonly<Record<"routes" | "jsonOutput" | "variables" | "telemetry", Entries>> => {
  const files = globSync("src/**/*.ts", { cwd: root, exclude }).map((file) => join(root, file))
  const texts = files.map((file) => [file, readFileSync(file, "utf8")] as const)
  /** Only files that match `hint` are parsed. */
  const scan = (hint: RegExp, find: (node: Node, file: string) => Entries): Entries =>
    texts.filter(([, text]) => hint.test(text)).flatMap(([file]) =>
      descendants(program.getSourceFile(file)!).flatMap((node) => find(node, file))
    )
  const scanCalls = (hint: RegExp, find: (checker: Checker, call: CallExpression, file: string) => Entries) =>
    scan(hint, (node, file) => isCallExpression(node) ? find(checker, node, file) : [])
  return {
    routes: scan(/path: "/, route),
    jsonOutput: scanCalls(/json/, jsonOutput),
    variables: scan(/HOLDFAST_|OTEL_/, variable),
    telemetry: [
      ...scanCalls(/\.(gauge|counter|histogram)\(/, metric),
      ...scan(/what: "/, fileKind),
      ...scanCalls(/annotateLogs/, logFields),
      ...scanCalls(/Audit\.ts"/, auditTarget),
      ...scan(/"holdfast\.|"service\./, spanName)
    ]
  }
}

const descendants = (root: Node): ReadonlyArray<Node> => {
  const nodes = [root]
  for (const node of nodes) node.forEachChild((child) => void nodes.push(child))
  return nodes
}

const stringOf = (node: Node | undefined): string | undefined =>
  node !== undefined && isStringLiteral(node) ? node.text : undefined

/** The last name of `name` or `object.name`. */
const nameOf = (node: Node | undefined): string | undefined => {
  if (node !== undefined && isPropertyAccessExpression(node)) return node.name.text
  return node !== undefined && isIdentifier(node) ? node.text : undefined
}

const route = (node: Node): Entries => {
  if (!isObjectLiteralExpression(node)) return []
  const [method, path] = ["method", "path"].map((key) =>
    stringOf(node.properties.filter(isPropertyAssignment).find(({ name }) => nameOf(name) === key)?.initializer)
  )
  return method === undefined || path === undefined ? [] : [`route ${method} ${path}`]
}

/** Environment variables that are not public, because only processes of the same release exchange them. */
const internalVariables = new Set(["HOLDFAST_DEV_CONTROL", "HOLDFAST_DEV_NODES", "HOLDFAST_STARTED_IGNORING"])

const variable = (node: Node): Entries => {
  const name = isIdentifier(node) || isStringLiteral(node) ? node.text : ""
  return /^(HOLDFAST|OTEL)(_[A-Z]+)+$/.test(name) && !internalVariables.has(name) ? [`variable ${name}`] : []
}

const spanName = (node: Node): Entries => {
  const name = stringOf(node) ?? ""
  return /^(holdfast|raft|lock|http|rpc|service)(\.[a-z_]+)+$/.test(name) ? [`span name or attribute: ${name}`] : []
}

/** A command prints its result with a call of the form `print(json, value, text)`, in the file named after it. */
const jsonOutput = (checker: Checker, { arguments: [flag, value, text] }: CallExpression, file: string): Entries =>
  nameOf(flag) === "json" && value !== undefined && text !== undefined
    ? new TypeWalker(checker).entries(`json of ${basename(file, ".ts")} `, checker.getTypeAtLocation(value)!)
    : []

const metric = (checker: Checker, call: CallExpression): Entries => {
  const [kind = "", name, labels] = [nameOf(call.expression), stringOf(call.arguments[0]), call.arguments[3]]
  if (!/^(gauge|counter|histogram)$/.test(kind) || name === undefined) return []
  const labelEntries = labels ? fields(checker, `metric ${name} label`, checker.getTypeAtLocation(labels)!) : []
  return [`metric ${name}: ${kind}`, ...labelEntries]
}

/** Each kind of TLS file declares its value of the label `what`. */
const fileKind = (node: Node): Entries => {
  const kind = isPropertyAssignment(node) && nameOf(node.name) === "what" ? stringOf(node.initializer) ?? "" : ""
  return /^[a-z-]+$/.test(kind) ? [`label what: ${kind}`] : []
}

const logFields = (checker: Checker, call: CallExpression): Entries =>
  nameOf(call.expression) === "annotateLogs"
    ? fields(checker, "log field", checker.getTypeAtLocation(call.arguments.at(-1)!)!)
    : []

/** An audited call has the name of its operation among its arguments, and a function that returns the field `to`. */
const auditTarget = (checker: Checker, call: CallExpression): Entries => {
  const operation = call.arguments.flatMap((argument) => publicOperationName(stringOf(argument) ?? "") ?? []).at(0)
  if (operation === undefined) return []
  return checker.getSignaturesOfType(checker.getTypeAtLocation(call.arguments.at(-1)!)!, SignatureKind.Call)
    .map((signature) => checker.getReturnTypeOfSignature(signature)!)
    // A function that returns an effect performs the operation.
    .filter((type) => !checker.getPropertiesOfType(type).some(({ name }) => name === "~effect/Effect"))
    .flatMap((type) => fields(checker, `audit target of ${operation}`, type))
}

const membersOf = (type: Type): ReadonlyArray<Type> => type.isUnionType() ? type.getTypes() : [type]

/** The property names of an object type, and their enum values. A literal of more than two words is a message. */
const fields = (checker: Checker, prefix: string, type: Type): Entries =>
  membersOf(type).flatMap((member) => checker.getPropertiesOfType(member)).flatMap((property) => [
    `${prefix} ${property.name}`,
    ...membersOf(checker.getTypeOfSymbol(property)!).flatMap((value) =>
      value.isStringLiteralType() && /^[\w-]+( \w+)?$/.test(value.value)
        ? [`${prefix} ${property.name}: ${value.value}`]
        : []
    )
  ])
