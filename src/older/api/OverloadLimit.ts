/**
 * Nodes before 0.8.0 do not name the limit of an `overloaded` problem. Only their load has the default `detail`.
 */
import { Overloaded } from "../../api/Problems.ts"

export const limitOf = ({ detail, limit }: Overloaded): string | undefined =>
  limit ?? (detail === new Overloaded({}).detail ? "load" : undefined)
