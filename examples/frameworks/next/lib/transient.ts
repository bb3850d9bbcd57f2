/** The errors for which the route returns 503. */
export { isTransient } from "../../transient.ts"
