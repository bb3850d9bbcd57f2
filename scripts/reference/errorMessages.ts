/**
 * Extracts the error messages of nodes and commands from their sources: logged warnings and errors, and the messages of
 * errors with which a command exits. Variable parts become an ellipsis.
 */
import { type Expression, Visitor } from "oxc-parser"
import { namesOf } from "../tidy/calleeNames.ts"
import { parse } from "../tidy/Source.ts"

export interface ErrorMessage {
  readonly path: string
  readonly message: string
}

/** Functions whose first argument is a message. */
const messageFunctions = new Set(["logWarning", "logError", "lockLostExit", "invalidNodes", "unknownNode"])

/** Constants and functions that contain or build messages. */
const messageConstants = new Set(["messageTemplates", "staleStoreMessage", "warningsOf", "notHeldMessage"])

export const errorMessagesIn = (path: string, text: string): ReadonlyArray<ErrorMessage> => {
  const { program } = parse(path, text)
  const found = new Set<string>()
  const constants = new Map<string, Expression>()
  const collect = (node: Expression) => {
    const value = node.type === "Identifier" ? constants.get(node.name) ?? node : node
    for (const message of stringsOf(value)) if (isSentence(message)) found.add(message)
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
      const takesMessage = isWarn || messageFunctions.has(namesOf(callee).at(-1) ?? "")
      if (takesMessage && first !== undefined && first.type !== "SpreadElement") collect(first)
    },
    Property: ({ key, value }) => {
      if (key.type === "Identifier" && key.name === "message") collect(value as Expression)
    },
    VariableDeclarator: ({ id, init }) => {
      if (id.type === "Identifier" && messageConstants.has(id.name) && init !== null) collect(init)
    }
  }).visit(program)
  return [...found].map((message) => ({ path, message }))
}

const placeholder = "…"

/** Whether a string is a whole message, rather than a key or a fragment of another message. */
const isSentence = (message: string): boolean => /\p{L}+ \p{L}+|^--\p{L}+: |: not found/u.test(message)

/** Every string that the expression can produce. */
const stringsOf = (node: Expression): ReadonlyArray<string> => {
  switch (node.type) {
    case "Literal":
      return typeof node.value === "string" ? [node.value] : [placeholder]
    case "TemplateLiteral":
      return [node.quasis.map(({ value }) => value.cooked ?? "").join(placeholder)]
    case "BinaryExpression": {
      const [left, right] = [stringsOf(node.left as Expression), stringsOf(node.right)]
      return node.operator === "+" ? left.flatMap((start) => right.map((end) => start + end)) : [placeholder]
    }
    case "ConditionalExpression":
      return [...stringsOf(node.consequent), ...stringsOf(node.alternate)]
    case "ParenthesizedExpression":
      return stringsOf(node.expression)
    case "ArrowFunctionExpression":
      return node.body.type === "BlockStatement"
        ? node.body.body.flatMap((statement) =>
          statement.type === "VariableDeclaration"
            ? statement.declarations.flatMap(({ init }) => init === null ? [] : stringsOf(init))
            : []
        )
        : stringsOf(node.body)
    case "ArrayExpression":
      return node.elements.flatMap((element) => element === null ? [] : stringsOf(element as Expression))
    case "ObjectExpression":
      return node.properties.flatMap((property) => property.type === "Property" ? stringsOf(property.value) : [])
    default:
      return [placeholder]
  }
}
