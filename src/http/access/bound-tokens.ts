import { checkBoundNode } from '../../catalog/index.js'
import type { Caller } from '../../model/acl/access.js'
import type { RequestQuery } from '../request/query.js'
import type { Endpoint } from '../route.js'

/**
 * Denies a bound token every write to the agent of another node. The handlers check only the name of a service, which
 * does not say where it runs.
 * @param nodeName the node of this agent
 * @throws MusterError ACL_DENIED (403)
 */
export function checkAgentWrite(
  caller: Caller,
  { method, query }: { readonly method: string; readonly query: RequestQuery },
  { accepts, servesExternalNodes }: Endpoint,
  nodeName: string,
): void {
  if (method === 'GET' || method === 'HEAD' || (accepts !== 'local' && accepts !== 'own-node')) return
  // Elsewhere, `?node=` only routes a request, and the agent that serves it changes itself.
  checkBoundNode(caller, (servesExternalNodes === true && query.first('node')) || nodeName)
}
