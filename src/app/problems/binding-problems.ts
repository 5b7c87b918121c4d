import type { CatalogReads, Token } from '../../catalog/index.js'
import type { Problem } from '../../lib/problem.js'
import type { Caller } from '../../model/acl/access.js'
import { nodeOfAgentToken } from '../../model/acl/agent-token-names.js'
import { countWithNames } from '../../lib/text/count-with-names.js'
import type { ProblemSource } from './problem-list.js'

/** The agent tokens that are not bound to their node, and so can change other nodes. */
export function bindingProblems(catalog: Pick<CatalogReads, 'tokens'>): ProblemSource {
  let cached = { index: 0, nodes: unboundNodes([]) }
  return caller => {
    const { index } = catalog.tokens.topics.all()
    if (cached.index !== index) cached = { index, nodes: unboundNodes(catalog.tokens.all()) }
    return unboundProblems(cached.nodes, caller)
  }
}

function unboundNodes(tokens: readonly Token[]): readonly string[] {
  const unbound = tokens.filter(({ boundNode }) => boundNode === undefined)
  return [...new Set(unbound.flatMap(({ description }) => nodeOfAgentToken(description) ?? []))]
}

function unboundProblems(nodes: readonly string[], { authorizer }: Caller): readonly Problem[] {
  if (nodes.length === 0) return []
  const which = countWithNames(nodes, 'node', () => authorizer.allows('acl', 'read'))
  return [
    {
      code: 'acl-unbound-tokens',
      subject: 'agent tokens',
      cause: `the agent tokens of ${which} are not bound to their node, so they can change the services of all other nodes`,
      remedy: 'run "muster acl agent-tokens -node=NAME -bind" for each node',
    },
  ]
}
