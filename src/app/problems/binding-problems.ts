import type { CatalogReads, Token } from '../../catalog/index.js'
import type { Member } from '../../cluster/index.js'
import { isBefore04 } from '../../compat/before-0-4.js'
import type { Problem } from '../../lib/problem.js'
import type { Caller } from '../../model/acl/access.js'
import { nodeOfAgentToken } from '../../model/acl/agent-token-names.js'
import { buildOf } from '../../version.js'
import { countWithNames } from '../../lib/text/count-with-names.js'
import type { ProblemSource } from './problem-list.js'

/**
 * Why one machine's tokens can still change other nodes: the tokens are not bound to their node, or an agent of an
 * earlier release ignores the binding.
 * @param members the agents of this datacenter, and the servers of the others
 */
export function bindingProblems(
  catalog: Pick<CatalogReads, 'tokens'>,
  members: () => readonly Member[],
): ProblemSource {
  let cached = { index: 0, ...summarize([]) }
  return caller => {
    const { index } = catalog.tokens.topics.all()
    if (cached.index !== index) cached = { index, ...summarize(catalog.tokens.all()) }
    return [...unboundProblems(cached.unboundNodes, caller), ...(cached.hasBound ? olderAgents(members(), caller) : [])]
  }
}

function summarize(tokens: readonly Token[]) {
  const unbound = tokens.filter(({ boundNode }) => boundNode === undefined)
  const nodes = unbound.flatMap(({ description }) => nodeOfAgentToken(description) ?? [])
  return { hasBound: unbound.length < tokens.length, unboundNodes: [...new Set(nodes)] }
}

function unboundProblems(nodes: readonly string[], { authorizer }: Caller): readonly Problem[] {
  if (nodes.length === 0) return []
  const which = countWithNames(nodes, 'node', () => authorizer.allows('acl', 'read'))
  return [
    {
      code: 'acl-unbound-tokens',
      subject: 'agent tokens',
      cause: `the agent tokens of ${which} are not bound to their node, so they can change the services of all other nodes`,
      remedy: 'once all servers run 0.4.0 or later, run "muster acl agent-tokens -node=NAME -bind" for each node',
    },
  ]
}

function olderAgents(members: readonly Member[], { authorizer }: Caller): readonly Problem[] {
  const names = members
    .filter(({ status, tags }) => status !== 'left' && isBefore04(buildOf(tags.build ?? '')))
    .map(({ name }) => name)
  if (names.length === 0) return []
  const which = countWithNames(names, 'agent', name => authorizer.allows('node', 'read', name))
  return [
    {
      code: 'acl-binding-ignored',
      subject: 'agent tokens',
      cause: `a token that is bound to one node can change other nodes through ${which} of 0.3.0 or earlier`,
      remedy: 'upgrade the agents that "muster members" and "muster members -wan" list with such a version',
    },
  ]
}
