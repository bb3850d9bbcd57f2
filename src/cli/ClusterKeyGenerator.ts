/**
 * Generates a cluster key with a self-signed certificate that never expires (RFC 5280 §4.1.2.5). Only the CLI generates
 * keys; nodes only read them.
 */
import { AsnConvert, OctetString } from "@peculiar/asn1-schema"
import {
  AlgorithmIdentifier,
  AttributeTypeAndValue,
  AttributeValue,
  BasicConstraints,
  Certificate,
  Extension,
  Extensions,
  GeneralName,
  id_ce_basicConstraints,
  id_ce_subjectAltName,
  Name,
  RelativeDistinguishedName,
  SubjectAlternativeName,
  SubjectPublicKeyInfo,
  TBSCertificate,
  Validity,
  Version
} from "@peculiar/asn1-x509"
import { Buffer } from "node:buffer"
import { generateKeyPairSync, hash, type KeyObject, sign, X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import type { ClusterKey } from "../net/ClusterKeyFile.ts"
import { pinOf } from "../net/Pin.ts"

const ecdsaWithSha256 = "1.2.840.10045.4.3.2"
const commonName = "2.5.4.3"

/** Generates a cluster key whose certificate is valid for the name `holdfast` and for `hosts`. */
export const newKey = (hosts: ReadonlyArray<string>): ClusterKey => {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" })
  const certificate = certificateOf(privateKey, publicKey, ["holdfast", ...hosts])
  return {
    pin: pinOf(new X509Certificate(certificate)),
    privateKey: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    certificate
  }
}

const certificateOf = (privateKey: KeyObject, publicKey: KeyObject, names: ReadonlyArray<string>): string => {
  const publicBytes = publicKey.export({ type: "spki", format: "der" })
  const algorithm = new AlgorithmIdentifier({ algorithm: ecdsaWithSha256 })
  // OpenSSL looks up trusted certificates by subject and may try only the first match. A client trusts two certificates
  // during key rotation, so each needs a unique subject. Host names go into subjectAltName.
  const subject = `holdfast ${hash("sha256", publicBytes, "hex").slice(0, 8)}`
  const name = new Name([
    new RelativeDistinguishedName([
      new AttributeTypeAndValue({ type: commonName, value: new AttributeValue({ utf8String: subject }) })
    ])
  ])
  const tbsCertificate = new TBSCertificate({
    version: Version.v3,
    serialNumber: serialOf(publicBytes),
    signature: algorithm,
    issuer: name,
    subject: name,
    // The certificate is valid at any clock setting. RFC 5280 reserves this `notAfter` for "no expiration date".
    validity: new Validity({ notBefore: new Date(0), notAfter: new Date("9999-12-31T23:59:59Z") }),
    subjectPublicKeyInfo: AsnConvert.parse(publicBytes, SubjectPublicKeyInfo),
    extensions: extensionsFor(names)
  })
  const signatureValue = sign("sha256", Buffer.from(AsnConvert.serialize(tbsCertificate)), privateKey)
  const bytes = AsnConvert.serialize(
    new Certificate({
      tbsCertificate,
      signatureAlgorithm: algorithm,
      signatureValue: new Uint8Array(signatureValue).buffer
    })
  )
  const lines = Buffer.from(bytes).toString("base64").match(/.{1,64}/g) ?? []
  return ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----", ""].join("\n")
}

/** A positive 16-byte serial number, derived from the public key. */
const serialOf = (publicBytes: Buffer): ArrayBuffer => {
  const serial = new Uint8Array(Buffer.from(hash("sha256", publicBytes, "hex"), "hex")).slice(0, 16)
  serial[0] = (serial[0]! & 0x3f) | 0x40
  return serial.buffer
}

/** Builds the X.509 extensions. The certificate is not a CA, so certificates signed with its key are not trusted. */
const extensionsFor = (names: ReadonlyArray<string>): Extensions => {
  const alternatives = names.map((name) => new GeneralName(isIP(name) === 0 ? { dNSName: name } : { iPAddress: name }))
  const extension = (extnID: string, critical: boolean, value: object) =>
    new Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) })
  return new Extensions([
    extension(id_ce_basicConstraints, true, new BasicConstraints()),
    extension(id_ce_subjectAltName, false, new SubjectAlternativeName(alternatives))
  ])
}
