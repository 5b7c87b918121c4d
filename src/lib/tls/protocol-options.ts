import { DEFAULT_CIPHERS, type SecureContextOptions } from 'node:tls'
import { noTlsFiles, tlsVersions, type TlsSettings } from '../net/certificates/tls-settings.js'

export type ProtocolSettings = Partial<Pick<TlsSettings, 'tlsMinVersion' | 'tlsCipherSuites'>>

/** Node.js offers TLS 1.3 only if its suites are listed with the others. */
const tls13Suites = ['TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_128_GCM_SHA256']

/** Returns the options for the TLS version and cipher suites. They affect which certificates OpenSSL accepts. */
export function protocolOptions({
  tlsMinVersion = noTlsFiles.tlsMinVersion,
  tlsCipherSuites = noTlsFiles.tlsCipherSuites,
}: ProtocolSettings): Pick<SecureContextOptions, 'minVersion' | 'ciphers'> {
  const suites = tlsCipherSuites.length === 0 ? DEFAULT_CIPHERS : [...tls13Suites, ...tlsCipherSuites].join(':')
  // Versions below 1.2 sign with SHA-1, which OpenSSL rejects at its default security level.
  const isLegacy = tlsMinVersion === tlsVersions.tls10 || tlsMinVersion === tlsVersions.tls11
  return { minVersion: tlsMinVersion, ciphers: isLegacy ? `${suites}:@SECLEVEL=0` : suites }
}

/** Lets a check accept keys of 1,024 bits, as Go and Node.js 20 do. Later versions default to security level 2. */
export const ciphersForChecks = (ciphers = DEFAULT_CIPHERS): string =>
  ciphers.includes('@SECLEVEL=') ? ciphers : `${ciphers}:@SECLEVEL=1`
