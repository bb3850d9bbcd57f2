/**
 * Extracts the error messages of nodes and commands from their sources: logged warnings and errors, and the messages of
 * errors with which a command exits. Variable parts become an ellipsis.
 */
import { type Expression, Visitor } from "oxc-parser"
import { namesOf } from "../tidy/calls.ts"
import { parse } from "../tidy/Source.ts"

export interface Said {
  readonly path: string
  readonly words: string
}

/** Functions whose first argument is a message. */
const sayers = new Set(["logWarning", "logError", "lost", "wrong", "unknown"])

/** Constants and functions that contain or build messages. */
const sentences = new Set(["sentences", "messageOf", "warningsOf", "notHeldMessage"])

export const saidIn = (path: string, text: string): ReadonlyArray<Said> => {
  const { program } = parse(path, text)
  const found = new Set<string>()
  const constants = new Map<string, Expression>()
  const say = (node: Expression) => {
    const value = node.type === "Identifier" ? constants.get(node.name) ?? node : node
    for (const words of wordings(value)) if (isSentence(words)) found.add(words)
  }
  new Visitor({
    VariableDeclarator: ({ id, init }) => {
      if (id.type === "Identifier" && init !== null) constants.set(id.name, init)
    }
  }).visit(program)
  new Visitor({
    CallExpression: ({ arguments: [first], callee }) => {
      const isWarn = callee.type === "MemberExpression" && callee.property.type === "PrivateIdentifier" &&
        callee.property.name === "warn"
      const isSaid = isWarn || sayers.has(namesOf(callee).at(-1) ?? "")
      if (isSaid && first !== undefined && first.type !== "SpreadElement") say(first)
    },
    Property: ({ key, value }) => {
      if (key.type === "Identifier" && key.name === "message") say(value as Expression)
    },
    VariableDeclarator: ({ id, init }) => {
      if (id.type === "Identifier" && sentences.has(id.name) && init !== null) say(init)
    }
  }).visit(program)
  return [...found].map((words) => ({ path, words }))
}

const hole = "…"

/** Excludes keys, and fragments of other messages. */
const isSentence = (words: string): boolean => /\p{L}+ \p{L}+|^--\p{L}+: |: not found/u.test(words)

/** Every string that the expression can produce. */
const wordings = (node: Expression): ReadonlyArray<string> => {
  switch (node.type) {
    case "Literal":
      return typeof node.value === "string" ? [node.value] : [hole]
    case "TemplateLiteral":
      return [node.quasis.map(({ value }) => value.cooked ?? "").join(hole)]
    case "BinaryExpression": {
      const [left, right] = [wordings(node.left as Expression), wordings(node.right)]
      return node.operator === "+" ? left.flatMap((start) => right.map((end) => start + end)) : [hole]
    }
    case "ConditionalExpression":
      return [...wordings(node.consequent), ...wordings(node.alternate)]
    case "ParenthesizedExpression":
      return wordings(node.expression)
    case "ArrowFunctionExpression":
      return node.body.type === "BlockStatement"
        ? node.body.body.flatMap((statement) =>
          statement.type === "VariableDeclaration"
            ? statement.declarations.flatMap(({ init }) => init === null ? [] : wordings(init))
            : []
        )
        : wordings(node.body)
    case "ArrayExpression":
      return node.elements.flatMap((element) => element === null ? [] : wordings(element as Expression))
    case "ObjectExpression":
      return node.properties.flatMap((property) => property.type === "Property" ? wordings(property.value) : [])
    default:
      return [hole]
  }
}
