/**
 * Makes `instanceof` work for error classes that exist twice. The promise API bundles its own copy of `effect`, and
 * with it a second `LockHeld` and so on. An error is therefore recognized by its class name.
 */
const className = Symbol.for("holdfast/error")

/** Node's custom inspection hook. Without it, an error prints in the usual way: class, message and stack. */
const inspect = Symbol.for("nodejs.util.inspect.custom")

/** Makes each class recognize instances of its counterpart with the same name, and lets Node print them as errors. */
export const knowEachOther = (classes: Readonly<Record<string, abstract new(...given: never) => Error>>): void => {
  for (const [name, one] of Object.entries(classes)) {
    Object.defineProperty(one.prototype, className, { value: name })
    Object.defineProperty(one.prototype, inspect, { value: undefined })
    Object.defineProperty(one, Symbol.hasInstance, {
      value(this: unknown, error: unknown): boolean {
        // A user's subclass recognizes only its own instances.
        return ordinary.call(this, error) || (this === one && nameOf(error) === name)
      }
    })
  }
}

const ordinary: (this: unknown, error: unknown) => boolean = Function.prototype[Symbol.hasInstance]

const nameOf = (error: unknown): unknown =>
  typeof error === "object" && error !== null && className in error ? error[className] : undefined
