import type { CheckDefinition } from './schema/index.js'
import { LightSignal, type AbortSignalLike } from '../lib/async/light-signal.js'
import { errorMessage } from '../lib/errors.js'
import { noTlsFiles } from '../lib/net/certificates/tls-settings.js'
import { CertificateReloader, type CertificateSettings } from '../lib/tls/index.js'
import { runPolledCheck } from './runners.js'
import type { CheckResult, CheckTls, RunContext } from './types.js'
import { critical } from './results.js'

/** The agent's TLS settings that concern checks. */
interface AgentTls {
  readonly enableAgentTlsForChecks: boolean
  readonly internalRpc: CertificateSettings
  readonly serverName: string
}

/**
 * Returns a function that runs a check once, as an agent with these settings would, but without thresholds. It resolves
 * with undefined for a check that does not poll, and after `interrupted`.
 * @throws MusterError if checks use the agent's TLS files and one is unusable
 */
export function runOnce(
  { enableAgentTlsForChecks: usesAgentTls, internalRpc, serverName }: AgentTls,
  { secrets, proxies }: Pick<RunContext, 'secrets' | 'proxies'>,
  interrupted: AbortSignalLike,
): (check: CheckDefinition) => Promise<CheckResult | undefined> {
  const certificates = new CertificateReloader(usesAgentTls ? internalRpc : noTlsFiles)
  const tls: CheckTls = {
    context: () => certificates.context,
    trustedCas: () => certificates.trustedCas,
    serverName: () => (usesAgentTls ? serverName : ''),
  }
  // An AbortSignal warns of more than ten listeners.
  const signal = new LightSignal()
  interrupted.addEventListener('abort', () => {
    signal.abort()
  })
  return async ({ kind, outputMaxSize }) => {
    if (!('interval' in kind) || interrupted.aborted) return undefined
    try {
      return await runPolledCheck(kind, { signal, outputMaxSize, tls, proxies, secrets })
    } catch (error) {
      return critical(`the check could not be run: ${errorMessage(error)}`)
    }
  }
}
