import { randomUUID } from 'node:crypto'
import type { AgentClient } from '../../../api-client/types.js'
import { text } from '../../../lib/json/lenient.js'
import { objectsOf, tryParseObject } from '../../../lib/data/plain-data.js'
import { isManagement } from '../acl.js'

export interface TokenAccess {
  readonly hasAcls: boolean
  readonly accessor: string
  /** Whether it is certain that ACLs hide nothing from the token. */
  readonly readsAll: boolean
}

export async function readTokenAccess(client: AgentClient): Promise<TokenAccess> {
  const { status, body } = await client.request('GET', '/v1/acl/token/self')
  if (status === 401) {
    // A client agent without ACL settings reports them as disabled even if its servers filter every list.
    const probe = await client.withToken(randomUUID()).request('GET', '/v1/query')
    return { hasAcls: false, accessor: '', readsAll: probe.status === 200 }
  }
  const token = tryParseObject(body) ?? {}
  // The deny rules of another policy would take precedence.
  const hasOneLink = objectsOf(token.Policies).length + objectsOf(token.Roles).length === 1
  return { hasAcls: true, accessor: text(token.AccessorID), readsAll: isManagement(token) && hasOneLink }
}
