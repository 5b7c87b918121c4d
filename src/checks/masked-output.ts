import { requestSecrets, withoutRequestSecrets } from '../lib/text/request-secrets.js'
import { SecretValues, type SecretMask } from '../lib/text/secret-values.js'
import { isSecretRequestHeader } from '../lib/text/secret-words.js'
import type { CheckDefinition } from './schema/index.js'
import { memoizeWeakly } from '../lib/data/memoize.js'

/** A shorter value may be an ordinary word, as in `?key=status`. */
const shortestSecret = 8

const url = /:\/\/(?:(?<user>[^\s"/:@]*)(?::(?<password>[^\s"/]*))?@)?[^\s"/?]*(?<rest>[^\s"\\]*)/g
const uuid = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/i

const seemsRandom = (text: string): boolean =>
  uuid.test(text) || (text.match(/[a-z\d]{16,}/gi) ?? []).some(word => /\d/.test(word) && /\D/.test(word))

/** APIs also take their key as the user name, in the path, or under an ordinary name such as `code`. */
const urlSecrets = (text: string): readonly string[] =>
  [...text.matchAll(url)].flatMap(({ groups: { user = '', password = '', rest = '' } = {} }) => {
    const [path = '', ...query] = rest.split(/[?&]/)
    const parts = [user, ...path.split('/'), ...query.map(pair => pair.replace(/^[^=]*=(?=[^=])/, ''))]
    return [password || user, ...parts.filter(seemsRandom)]
  })

const headerSecrets = (kind: CheckDefinition['kind']): readonly string[] =>
  Object.entries(kind.type === 'http' ? kind.header : {})
    .filter(([name]) => isSecretRequestHeader(name))
    .flatMap(([, values]) => values)

/** Returns the secrets in the URLs and headers of a check's options; undefined if there are none. */
const ownSecrets = memoizeWeakly((kind: CheckDefinition['kind']): SecretMask | undefined => {
  const options = JSON.stringify(kind)
  const named = requestSecrets(options).map(([start, end]) => options.slice(start, end))
  const secrets = new SecretValues()
  for (const secret of [...named, ...urlSecrets(options), ...headerSecrets(kind)])
    if (secret.length >= shortestSecret) secrets.add(secret)
  return secrets.isEmpty ? undefined : secrets
})

/**
 * Returns a check's output as it may be stored, where everyone who may look the service up can read it. The target may
 * repeat a secret of the request without its name, so the check's own secrets are also masked by their values.
 */
export function maskedOutput({ kind }: CheckDefinition, output: string, agentSecrets: SecretMask): string {
  const masked = agentSecrets.mask(output)
  return withoutRequestSecrets(ownSecrets(kind)?.mask(masked) ?? masked)
}
