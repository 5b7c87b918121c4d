import { count } from '../../lib/text/count.js'
import { hashOfSecret } from '../../catalog/acl/restore-records.js'
import { isLive } from '../../catalog/acl/token-validity.js'
import { isManagementToken } from '../../catalog/acl/management-token.js'
import type { CatalogReads } from '../../catalog/api.js'
import { joinTokenStatus } from './commands/join-token.js'

interface RevivedTokens {
  readonly noun: 'token' | 'join token'
  readonly ids: readonly string[]
  /** The management tokens come first in `ids`. */
  readonly managementCount?: number
  readonly remedy: string
}

/** The IDs of both kinds must fit in one response header. */
const maxIds = 64

/**
 * Returns the deleted tokens and join tokens that a restore has made valid again within the last day.
 * @param ca the public key of the servers' current CA
 */
export function revivedTokens(state: CatalogReads, ca: string | undefined, now: number): readonly RevivedTokens[] {
  const records = state.revivedTokens.all().filter(({ until }) => now < until)
  const tokens = records.flatMap(({ id, hash }) => {
    const token = state.tokens.get(id)
    return token !== undefined && isLive(state, token, now) && hashOfSecret(token.secret) === hash ? token : []
  })
  const management = new Set(tokens.filter(token => isManagementToken(token, id => state.roles.get(id))))
  const joinTokens = records.flatMap(({ id, hash }) => {
    const token = state.joinTokens.get(id)
    return token?.hash === hash && joinTokenStatus(token, ca, now) === 'valid' ? id : []
  })
  const kinds: readonly RevivedTokens[] = [
    {
      noun: 'token',
      ids: [...new Set([...management, ...tokens])].map(({ accessor }) => accessor),
      managementCount: management.size,
      remedy: remedyWith('acl token delete -id=ID'),
    },
    { noun: 'join token', ids: joinTokens, remedy: remedyWith('join-token revoke ID') },
  ]
  return kinds.filter(({ ids }) => ids.length > 0)
}

const remedyWith = (command: string): string => `run "muster ${command}" for each one that must stay invalid`

export function describeRevived({ noun, ids, managementCount = 0 }: RevivedTokens, showsIds = true): string {
  const summary = `a restore has made ${count(ids.length, `deleted ${noun}`)} valid again`
  const rest = ids.length > maxIds ? `, and ${ids.length - maxIds} more in the log of the server that restored it` : ''
  const first = managementCount === 0 ? '' : ` (the list starts with ${count(managementCount, 'management token')})`
  return showsIds ? `${summary}: ${ids.slice(0, maxIds).join(', ')}${rest}${first}` : summary
}
