import type { Settings } from '../config/settings.js'
import type { Diagnostic } from '../config/types.js'

const usesHttps = ({ ports }: Settings): boolean => ports.https >= 0
const usesTls = (settings: Settings): boolean => {
  const { tls, encryption, autoEncrypt } = settings
  const { certFile, verifyOutgoing } = tls.internalRpc
  return usesHttps(settings) || certFile !== '' || verifyOutgoing || encryption.encrypt !== '' || autoEncrypt.tls
}

/** Keys that release 4b75d01 accepted with any value, and when a valid value is needed today. */
const keys: readonly (readonly [key: RegExp, isNeeded: (settings: Settings) => boolean])[] = [
  [/^cache\.entry_fetch_/, () => false],
  [/^telemetry\.(statsd_address|dogstatsd_addr)$/, () => false],
  [/^acl\.(token|policy|role)_ttl$/, ({ acl }) => acl.enabled],
  [/^(addresses\.https|limits\.https_handshake_timeout)$/, usesHttps],
  [/^limits\.rpc_handshake_timeout$|tls_cipher_suites$/, usesTls],
]

/** Turns an error about such a key into a warning when the agent can do without the value, so that it still starts. */
export function tolerated(diagnostic: Diagnostic, settings: Settings): Diagnostic {
  const { severity, key = '', message } = diagnostic
  const isTolerated =
    severity === 'error' && keys.some(([pattern, isNeeded]) => pattern.test(key) && !isNeeded(settings))
  return isTolerated ? { ...diagnostic, severity: 'warning', message: `${message}; the value is ignored` } : diagnostic
}
