/**
 * Limits the length of functions, without exceptions. The linter's own rule is unsuitable, because it counts a test
 * suite as one function.
 */
import { type ArrowFunctionExpression, type Function as FunctionNode, Visitor } from "oxc-parser"
import { namesOf } from "./calleeNames.ts"
import { anywhere, type Rule } from "./Rule.ts"
import type { Source } from "./Source.ts"

const functionLinesMax = 60

export const functionLength: Rule = {
  name: "function length",
  appliesTo: anywhere,
  find: (source) =>
    functionsOf(source).flatMap(({ end, start }) => {
      const line = source.lineAt(start)
      const length = source.lineAt(end) - line + 1
      return length > functionLinesMax
        ? [{ line, message: `a function of ${length} lines; the limit is ${functionLinesMax}` }]
        : []
    })
}

type AnyFunction = FunctionNode | ArrowFunctionExpression

/** All functions except test suites: the bodies of `describe` and `layer`, and plain lists of tests. */
const functionsOf = ({ program }: Source): ReadonlyArray<AnyFunction> => {
  const found: Array<AnyFunction> = []
  const suites = new Set<unknown>()
  const keep = (node: AnyFunction) => {
    if (!suites.has(node) && !isListOfTests(node)) found.push(node)
  }
  new Visitor({
    CallExpression: ({ arguments: given, callee }) => {
      const names = namesOf(callee)
      if (names[0] === "describe" || names.at(-1) === "layer") { for (const node of given) suites.add(node) }
    },
    FunctionDeclaration: keep,
    FunctionExpression: keep,
    ArrowFunctionExpression: keep
  }).visit(program)
  return found
}

const testNames = new Set(["describe", "it", "layer", "test"])

const isListOfTests = ({ body }: AnyFunction): boolean =>
  body?.type === "BlockStatement" && body.body.length > 0 &&
  body.body.every((statement) =>
    statement.type === "ExpressionStatement" && statement.expression.type === "CallExpression" &&
    testNames.has(namesOf(statement.expression.callee)[0] ?? "")
  )
