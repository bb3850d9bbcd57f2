/**
 * Makes `instanceof` work across duplicate copies of an error class. The promise API bundles its own copy of `effect`
 * and of error classes such as `LockHeld`, so errors are recognized by class name instead of by prototype.
 */
const className = Symbol.for("holdfast/error")

/** Node's custom inspection hook. Removing the hook makes an error print normally, with class, message and stack. */
const inspect = Symbol.for("nodejs.util.inspect.custom")

/** Makes `instanceof` match any copy of each error class by name, and makes Node.js print instances as errors. */
export const matchInstanceofByName = (
  classes: Readonly<Record<string, abstract new(...given: never) => Error>>
): void => {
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
