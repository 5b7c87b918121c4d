/** Messages for the certificate verification codes of OpenSSL and Node.js. */
const reasons: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'a certificate of its chain has expired',
  CERT_NOT_YET_VALID: 'it is not valid yet',
  CERT_SIGNATURE_FAILURE: 'it was signed by a different CA with the same name',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'self-signed certificate',
  ERR_TLS_CERT_ALTNAME_INVALID: 'it is for other names',
  INVALID_PURPOSE: 'it is for another purpose',
  SELF_SIGNED_CERT_IN_CHAIN: 'self-signed certificate in certificate chain',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: 'unable to get local issuer certificate',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'unable to verify the first certificate',
}

/** Returns why a certificate is not trusted, or undefined if the error code is not about certificates. */
export const certificateError = (code: string): string | undefined => reasons[code]

/** Like {@link certificateError}, but also covers a client that presented no certificate. */
export const clientCertificateError = (code: string): string | undefined =>
  code === 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE' ? 'it presented no certificate' : certificateError(code)
