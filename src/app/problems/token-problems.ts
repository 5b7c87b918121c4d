import type { CatalogReads, Token } from '../../catalog/index.js'
import { consulVersions } from '../../consul-version.js'
import type { ProblemSource } from './problem-list.js'

const initialDescriptions = Object.values(consulVersions).map(version => version.initialTokenDescription)

/** Whether `initial_management` created a token. An update or a clone has no legacy type. */
const isInitial = ({ type, description }: Token): boolean =>
  type === 'management' && initialDescriptions.includes(description)

/**
 * Reports the tokens from earlier values of `initial_management`. Such a token stays valid while another server names
 * it, or if no server has seen the setting change, as after a restore into new servers. If the setting is absent, the
 * newest of these tokens is assumed to be in use.
 * @param secret the current value, or ''
 */
export function initialTokenProblems(catalog: Pick<CatalogReads, 'tokens'>, secret: string): ProblemSource {
  let cached = { index: 0, tokens: [] as readonly Token[] }
  return ({ authorizer }) => {
    const { index } = catalog.tokens.topics.all()
    if (cached.index !== index) {
      const tokens = catalog.tokens.all().filter(isInitial)
      cached = { index, tokens: tokens.sort((a, b) => b.created - a.created) }
    }
    const current = secret === '' ? cached.tokens[0] : catalog.tokens.withSecret(secret)
    // Until a leader has created the new token, the previous one may be the only one.
    if (current === undefined) return []
    return cached.tokens
      .filter(({ accessor }) => accessor !== current.accessor)
      .map(({ accessor }) => {
        const id = authorizer.allows('acl', 'read') ? accessor : 'ACCESSOR'
        return {
          code: 'acl-previous-token',
          subject: 'acl.tokens.initial_management',
          cause: `the token ${id} was created from another value of this setting and is still valid, with all permissions`,
          remedy: `give all servers the same value and restart them; if the token remains, run "muster acl token delete -id=${id}"`,
        }
      })
  }
}
