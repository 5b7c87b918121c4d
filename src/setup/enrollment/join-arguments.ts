import { isHostPort } from '../../config/index.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { resolveHost, type ResolveHost } from '../../lib/net/host-resolver.js'
import { printable } from '../../lib/text/printable.js'
import { hasSecretShape } from '../../lib/text/secret-shapes.js'
import { isJoinString } from '../../model/acl/join-string.js'

/**
 * Checks the words after a join token, which are persisted as `retry_join`. Since the token has addresses of its own,
 * a stray word would not make the enrollment fail.
 * @throws MusterError ENROLL_ADDRESS unless each is `host[:port]`
 */
export async function assertAddresses(addresses: readonly string[], resolve: ResolveHost = resolveHost): Promise<void> {
  for (const address of addresses) {
    if (hasSecretShape(address)) throw notAnAddress('an argument that looks like a token or a key')
    // What follows `=` is an auto-join entry, which may hold secrets.
    const quoted = printable(JSON.stringify(address.replace(/=.*/s, '=...').slice(0, 100)))
    if (!isHostPort(address) || isJoinString(address) || address.startsWith('-')) throw notAnAddress(quoted)
    if (!/^[\w-]+$/.test(address)) continue
    await resolve(address).catch((error: unknown) => {
      const reason = errorCode(error) === 'ENOTFOUND' ? 'no host has that name' : 'that name cannot be resolved'
      throw notAnAddress(quoted, `: ${reason}`)
    })
  }
}

const notAnAddress = (what: string, reason = ''): MusterError =>
  new MusterError('ENROLL_ADDRESS', `${what} is not the address of a server${reason}`, {
    status: 400,
    hint: 'after the join token, specify only a host with an optional port, such as 10.0.0.1 or 10.0.0.1:8301',
  })
