/** Codes of OpenSSL and Node.js for why a certificate is not trusted, in words. */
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

/** Why a certificate is not trusted, by the code that a connection ended with; undefined for codes of other things. */
export const trustFault = (code: string): string | undefined => reasons[code]

/** What is wrong with what a client showed that had to show a certificate; undefined where that is not the reason. */
export const clientFault = (code: string): string | undefined =>
  code === 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE' ? 'it presented no certificate' : trustFault(code)
