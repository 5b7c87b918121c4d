/** Paths of the certificate files; '' for none. */
export interface TlsFiles {
  /** PEM file of trusted CAs. Takes precedence over {@link caPath}. */
  readonly caFile: string
  /** Directory of CA files, searched recursively. */
  readonly caPath: string
  /** This agent's certificate, followed by any intermediates. */
  readonly certFile: string
  readonly keyFile: string
}

/** TLS settings for one kind of connection, named after the configuration keys. */
export interface TlsSettings extends TlsFiles {
  readonly tlsMinVersion: TlsVersion
  /** OpenSSL names; empty for its defaults. Does not affect TLS 1.3. */
  readonly tlsCipherSuites: readonly string[]
}

/** TLS settings for a listener. With `verifyIncoming`, clients must present a certificate from a trusted CA. */
export interface ListenerTls extends TlsSettings {
  readonly verifyIncoming: boolean
}

/** TLS settings between agents, for both ends. */
export interface AgentTls extends ListenerTls {
  /** Outgoing RPCs use TLS and require a certificate from a trusted CA. */
  readonly verifyOutgoing: boolean
  /** Only a certificate for `server.<datacenter>.<domain>` identifies a server. */
  readonly verifyServerHostname: boolean
}

/** TLS versions as Node.js names them. */
export type TlsVersion = (typeof tlsVersions)[keyof typeof tlsVersions]

export const tlsVersions = { tls10: 'TLSv1', tls11: 'TLSv1.1', tls12: 'TLSv1.2', tls13: 'TLSv1.3' } as const

/** Maps cipher suite names in the configuration (as in Consul 1.10 and later) to OpenSSL names. */
export const cipherSuites: Readonly<Record<string, string>> = {
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
}

/** No certificate, and the system's CAs. */
export const noTlsFiles: TlsSettings = {
  caFile: '',
  caPath: '',
  certFile: '',
  keyFile: '',
  tlsMinVersion: tlsVersions.tls12,
  tlsCipherSuites: [],
}
