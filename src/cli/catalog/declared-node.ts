import type { NodeDetailsJson } from '../../model/api/catalog.js'
import { declaredNodeId } from '../../model/catalog/declared.js'
import type { ApiClient } from '../api/client.js'
import { pathSegment } from '../../lib/http/path-segment.js'

/** Returns the position at which the servers' files declare a node, or undefined if they do not. */
export async function declaredAt(
  client: ApiClient,
  { Node, ID }: { readonly Node: string; readonly ID: string },
): Promise<string | undefined> {
  if (ID !== declaredNodeId(Node)) return undefined
  const path = `/v1/internal/ui/node/${pathSegment(Node)}`
  const { status, body } = await client.request('GET', path, { stale: '' })
  return status === 200 ? (JSON.parse(body) as NodeDetailsJson).DeclaredAt : undefined
}
