import type { SecretValues } from '../lib/text/secret-values.js'
import type { Keyring } from '../lib/tls/index.js'
import type { AgentTokens } from './acl/agent-tokens.js'

/** Masks the keys and tokens that no file need contain: those from an enrollment, a key rotation or the API. */
export function maskOwnKeys(secrets: SecretValues, tokens: AgentTokens, keyring: Keyring | undefined): void {
  const add = (): void => {
    const keys = (keyring?.keys ?? []).flatMap(({ text, joinKey }) => [text, joinKey])
    for (const key of [...keys, ...tokens.all]) secrets.addKey(key)
  }
  add()
  tokens.onSet(add)
  keyring?.onChange(add)
}
