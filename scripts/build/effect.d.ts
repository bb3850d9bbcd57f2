/** Minimal stand-ins for the `effect` types that the error classes above are declared with. */
declare namespace Schema {
  interface Of<T> {
    readonly Type: T
  }
  interface Optional<T> extends Of<T> {
    readonly isOptional: true
  }
  interface Defaulted<T> extends Of<T> {
    readonly hasDefault: true
  }
  type String = Of<string>
  type Natural = Of<number>
  type Int = Of<number>
  type Boolean = Of<boolean>
  type Unknown = Of<unknown>
  type Literal<Value> = Of<Value>
  type Literals<Values extends ReadonlyArray<unknown>> = Of<Values[number]>
  type $Array<Item extends Of<unknown>> = Of<ReadonlyArray<Item["Type"]>>
  type $Record<Key extends String, Value extends Of<unknown>> = Of<Readonly<Record<Key["Type"], Value["Type"]>>>
  type NullOr<Value extends Of<unknown>> = Of<Value["Type"] | null>
  type optionalKey<Value extends Of<unknown>> = Optional<Value["Type"]>
  type withConstructorDefault<Value extends Of<unknown>> = Defaulted<Value["Type"]>
  type Struct<Fields extends Record<string, Of<unknown>>> = Of<Held<Fields>>
  interface TaggedStruct<Tag, Fields extends Record<string, Of<unknown>>> {
    readonly tag: Tag
    readonly fields: Fields
  }
  /** The fields of an instance. */
  type Held<Fields extends Record<string, Of<unknown>>> =
    & { readonly [Name in keyof Fields as Fields[Name] extends Optional<unknown> ? never : Name]: Fields[Name]["Type"] }
    & {
      readonly [Name in keyof Fields as Fields[Name] extends Optional<unknown> ? Name : never]?: Fields[Name]["Type"]
    }
  /** The argument of the constructor. */
  type Given<Fields extends Record<string, Of<unknown>>> =
    & {
      readonly [Name in keyof Fields as Fields[Name] extends Optional<unknown> | Defaulted<unknown> ? never : Name]:
        Fields[Name]["Type"]
    }
    & {
      readonly [Name in keyof Fields as Fields[Name] extends Optional<unknown> | Defaulted<unknown> ? Name : never]?:
        Fields[Name]["Type"]
    }
  interface Class<_Self, Struct extends TaggedStruct<unknown, Record<string, Of<unknown>>>, Parent> {
    new(given: Given<Struct["fields"]>): Parent & { readonly _tag: Struct["tag"] } & Held<Struct["fields"]>
  }
}
declare namespace Cause {
  type YieldableError = Error
}
declare namespace HttpApiError {
  /** An error that a node reports as an RFC 9457 problem. */
  interface ProblemClass<_Self, Tag, Type, Status, Fields extends Record<string, Schema.Of<unknown>>, _Brand> {
    new(given: Schema.Given<Fields>):
      & Error
      & { readonly _tag: Tag; readonly type: Type; readonly status: Status; readonly title: string }
      & Schema.Held<Fields>
  }
}
