import { requestSecrets, withoutRequestSecrets } from '../lib/text/request-secrets.js'
import { SecretValues, type SecretMask } from '../lib/text/secret-values.js'
import type { CheckDefinition } from './schema/index.js'

/** A shorter value may be an ordinary word, as in `?key=status`. */
const shortestSecret = 8

const secretsByKind = new WeakMap<CheckDefinition['kind'], SecretMask | undefined>()

/** Returns the values of the secret URL parameters and headers in a check's options; undefined if there are none. */
function ownSecrets(kind: CheckDefinition['kind']): SecretMask | undefined {
  const options = JSON.stringify(kind)
  const secrets = new SecretValues()
  for (const [start, end] of requestSecrets(options))
    if (end - start >= shortestSecret) secrets.add(options.slice(start, end))
  return secrets.isEmpty ? undefined : secrets
}

/**
 * Returns a check's output as it may be stored, where everyone who may look the service up can read it. The target may
 * repeat a secret of the request without its name, so the check's own secrets are also masked by their values.
 */
export function maskedOutput({ kind }: CheckDefinition, output: string, agentSecrets: SecretMask): string {
  if (!secretsByKind.has(kind)) secretsByKind.set(kind, ownSecrets(kind))
  const masked = agentSecrets.mask(output)
  return withoutRequestSecrets(secretsByKind.get(kind)?.mask(masked) ?? masked)
}
