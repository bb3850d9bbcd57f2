/** Detects the values of an accounts file that are valid, but probably do not mean what their author intended. */
import type { IdentityMapping } from "../../access/AccessState.ts"

/** `1.000` is a thousand in many countries, and `010` is eight in YAML 1.1. */
export const isAmbiguous = (number: string): boolean => /\.\d{3}$|^\+?0\d/.test(number)

const serviceAccount = /^system:serviceaccount:[a-z\d-]+:[a-z\d.-]+$/
const serviceAccountPrefix = /^system:(serviceaccount:([a-z\d-]+:)?)?$/

/** Returns why a mapping probably matches no token, or far too many; otherwise null. */
export const doubtAbout = ({ issuer, subject, subjectPrefix }: IdentityMapping): string | null => {
  const text = subjectPrefix ?? subject
  const quoted = JSON.stringify(text)
  if (issuer === "kubernetes" && !(subjectPrefix === undefined ? serviceAccount : serviceAccountPrefix).test(text)) {
    return `${quoted} can never match: a Kubernetes subject is system:serviceaccount:NAMESPACE:NAME, in lowercase`
  }
  if (/^\s|\s$|[\u2018-\u201f]/.test(text)) {
    return `${quoted} will probably never match: it has typographic quotes, or starts or ends with a space`
  }
  // A prefix such as `repo:` names no organization, and anyone can get such a token from a public issuer.
  return subjectPrefix !== undefined && /^([^:/|]*[:/|]+|system:serviceaccount:)$/.test(subjectPrefix)
    ? `the prefix ${quoted} may match every token of ${issuer}: add your namespace or organization`
    : null
}
