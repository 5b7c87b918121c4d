import { secretIn, type Callers } from '../access/caller.js'
import type { HeaderList } from '../header-list.js'
import { detached } from '../../lib/text/detached.js'

/*
 * Limits tell callers apart by address and token. For a forwarded request, the address is that of the forwarding agent.
 * A key contains a secret, so only its description may be shown.
 */

/** Longer than any real secret, so that a key has a bounded size. */
const maxSecretLength = 128

const tokenParameter = /[?&]token=([^&]+)/

/** @param address undefined for a Unix socket, and for the agent's own watches */
export const callerKey = (address: string | undefined, secret: string): string =>
  `${address ?? 'this host'}\n${detached(secret.slice(0, maxSecretLength), secret)}`

/** Like {@link callerKey}, for a request that has not been parsed. */
export const callerKeyOf = (address: string | undefined, target: string, headers: HeaderList): string =>
  callerKey(address, detached(tokenParameter.exec(target)?.[1] ?? secretIn(headers) ?? '', target))

/** Names a caller by its address and the accessor ID of its token. Any other key is its own description. */
export function describeCaller(key: string, callers: Pick<Callers, 'enforced' | 'of'>): string {
  const [address = '', secret] = key.split('\n')
  if (secret === undefined || !callers.enforced) return address
  if (secret === '') return `${address} without a token`
  const accessor = accessorOf(secret, callers)
  return `${address} with ${accessor === undefined ? 'an unknown token' : `token ${accessor}`}`
}

function accessorOf(secret: string, callers: Pick<Callers, 'of'>): string | undefined {
  try {
    const caller = callers.of(secret, false)
    if (!(caller instanceof Promise)) return caller.token?.accessor
    caller.catch(() => undefined)
  } catch {
    // The token does not exist.
  }
  return undefined
}
