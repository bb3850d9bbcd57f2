/**
 * Flattens a TypeScript type into entries of the form `path: type`, one per union member. Types of the project are
 * expanded structurally, so their names and files do not appear. Types of dependencies appear by name.
 *
 * Path syntax: `.name` is a property, `.name?` an optional one, `(0)` a parameter, `()` a result, `[]` an element,
 * `<0>` a type argument, and `{Tag}` a member of a discriminated union.
 */
import { SyntaxKind } from "typescript/ast"
import { type Checker, SignatureKind, type Symbol, SymbolFlags, type Type, TypeFlags } from "typescript/sync"

/** Returns the name under which a type appears at `path`, or undefined to expand it. */
export type NameOf = (type: Type, path: string) => string | undefined

export class TypeWalker {
  readonly #checker: Checker
  readonly #nameOf: NameOf

  constructor(checker: Checker, nameOf: NameOf = () => undefined) {
    this.#checker = checker
    this.#nameOf = nameOf
  }

  entries(path: string, type: Type, parents: ReadonlyArray<Type> = []): ReadonlyArray<string> {
    if (type.isUnionType()) {
      const members = type.getTypes()
      return members.flatMap((member) => this.#member(path, member, parents, members.length > 1))
    }
    return this.#member(path, type, parents, false)
  }

  #member(path: string, type: Type, parents: ReadonlyArray<Type>, isInUnion: boolean): ReadonlyArray<string> {
    // Duration types have many template members. They are listed once, where the type is exported.
    const primitive = type.isTemplateLiteralType() && parents.length > 0 ? "template" : this.#primitive(type)
    if (primitive !== undefined) return primitive === "undefined" && path.endsWith("?") ? [] : [`${path}: ${primitive}`]
    const isRoot = parents.length === 0 && !isInUnion
    const tag = isRoot ? "" : this.#tagOf(type)
    const name = isRoot ? undefined : this.#nameOf(type, path + tag)
    if (name !== undefined) return [`${path}: ${name}`]
    if (parents.includes(type) || parents.length > depthMax) return [`${path}: recursive`]
    const inside = [...parents, type]
    const typeArguments = type.isTypeReference() ? this.#checker.getTypeArguments(type) : []
    if (this.#checker.isArrayType(type)) return this.entries(`${path}[]`, typeArguments[0]!, inside)
    const external = this.#checker.isTupleType(type) ? "tuple" : externalName(type)
    if (external === undefined) return this.#structure(path + tag, type, inside)
    return [
      `${path}: ${external}`,
      ...typeArguments.flatMap((argument, index) =>
        argument.isTypeParameter() ? [] : this.entries(`${path}<${index}>`, argument, inside)
      )
    ]
  }

  #primitive(type: Type): string | undefined {
    if (type.flags & TypeFlags.BooleanLike) return "boolean"
    // A literal of several lines is a script, whose text may change.
    if (type.isStringLiteralType()) return type.value.includes("\n") ? "string" : JSON.stringify(type.value)
    if (type.isLiteralType()) return `${type.value}`
    if (type.isIntrinsicType() || type.isTemplateLiteralType()) return this.#checker.typeToString(type)
    if (type.isIntersectionType()) {
      // A branded primitive counts as the primitive.
      return type.getTypes().map((part) => this.#primitive(part)).find((name) => name !== undefined)
    }
    return type.isObjectType() ? undefined : "generic"
  }

  #tagOf(type: Type): string {
    for (const key of ["_tag", "event"]) {
      const property = this.#checker.getPropertyOfType(type, key)
      const tag = property && this.#checker.getTypeOfSymbol(property)
      if (tag?.isStringLiteralType()) return `{${tag.value}}`
    }
    return ""
  }

  #structure(path: string, type: Type, parents: ReadonlyArray<Type>): ReadonlyArray<string> {
    const checker = this.#checker
    const signatures = checker.getSignaturesOfType(type, SignatureKind.Call).flatMap((signature) => [
      ...signature.getParameters().flatMap((parameter, index) =>
        this.entries(`${path}(${index})${isOptionalParameter(parameter) ? "?" : ""}`, this.#typeOf(parameter), parents)
      ),
      ...this.entries(`${path}()`, checker.getReturnTypeOfSignature(signature)!, parents)
    ])
    const properties = checker.getPropertiesOfType(type).filter((property) => isPublic(property, type))
    const members = properties.flatMap((property) => {
      const name = property.name.replace(/^__@(\w+)@\d+$/, "[Symbol.$1]")
      const here = `${path}.${name}${property.flags & SymbolFlags.Optional ? "?" : ""}`
      // The title of a problem has a literal type, but it is human-readable text.
      return name === "title" ? [`${here}: string`] : this.entries(here, this.#typeOf(property), parents)
    })
    const indexes = checker.getIndexInfosOfType(type).flatMap(({ valueType }) =>
      this.entries(`${path}[key]`, valueType, parents)
    )
    const entries = [...signatures, ...members, ...indexes]
    return entries.length === 0 ? [`${path}: object`] : entries
  }

  #typeOf(symbol: Symbol): Type {
    return this.#checker.getTypeOfSymbol(symbol)!
  }
}

/** The depth limit, which stops generic types that expand to a new instantiation at every level. */
const depthMax = 12

const isExternal = ({ declarations }: Symbol): boolean =>
  declarations.length > 0 && declarations.every(({ path }) => /\/node_modules\/|^bundled:/.test(path))

const externalName = (type: Type): string | undefined => {
  const symbol = type.getSymbol()
  const isNamed = symbol !== undefined && (symbol.flags & (SymbolFlags.Interface | SymbolFlags.Class)) !== 0
  return isNamed && isExternal(symbol) ? symbol.name : undefined
}

/** The members that an instance inherits from Effect and that programs rely on. */
const inherited = new Set(["_tag", "type", "status", "title", "Service"])

const isPublic = (property: Symbol, owner: Type): boolean => {
  const { name } = property
  if (/^(~|__#|#|prototype$)/.test(name)) return false
  if (name.startsWith("__@")) return /^__@(async)?(dispose|iterator)@/i.test(name) && !isExternal(property)
  const isOfClass = ((owner.getSymbol()?.flags ?? 0) & SymbolFlags.Class) !== 0
  return !isOfClass || !isExternal(property) || (owner.isClassOrInterface() && inherited.has(name))
}

const isOptionalParameter = ({ valueDeclaration }: Symbol): boolean => {
  const node = valueDeclaration?.resolve()
  return node?.kind === SyntaxKind.Parameter &&
    ["questionToken", "initializer", "dotDotDotToken"].some((part) => Reflect.get(node, part) !== undefined)
}
