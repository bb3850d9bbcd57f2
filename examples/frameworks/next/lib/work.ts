/** The work of the route. */
export { syncCustomer } from "../../work.ts"
