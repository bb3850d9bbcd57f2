/**
 * When a set of certificates stops working: a chain or a CA file is only as good as its first certificate to expire.
 */
import type { X509Certificate } from "node:crypto"

export interface CertificateExpiry {
  /** Describes the certificate in messages, such as `CA certificate "CN=root"`. */
  readonly what: string
  readonly endsAtMillis: number
  /** When the certificate should have been renewed. Automatic renewal of short-lived certificates happens earlier. */
  readonly overdueAtMillis: number
}

const overdueMillisMax = 14 * 86_400_000

/** Returns the first expiry among certificates, of which there must be at least one. */
export const firstExpiry = (certificates: ReadonlyArray<X509Certificate>): CertificateExpiry => {
  const { ca, subject, validFromDate, validToDate } = certificates.reduce((first, next) =>
    next.validToDate < first.validToDate ? next : first
  )
  const endsAtMillis = validToDate.getTime()
  return {
    what: ca && subject ? `CA certificate "${subject.replaceAll("\n", ", ")}"` : "certificate",
    endsAtMillis,
    overdueAtMillis: endsAtMillis - Math.min(overdueMillisMax, (endsAtMillis - validFromDate.getTime()) / 5)
  }
}
