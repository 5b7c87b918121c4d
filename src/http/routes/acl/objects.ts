// The steps that the routes of all kinds of ACL objects share.
import { randomUUID } from 'node:crypto'
import type { CatalogCommand } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { TokenJson } from '../../../model/api/acl.js'
import type { RouteDeps } from '../../deps.js'
import { builtJson } from '../../reads/reads.js'
import { required } from '../../reads/selection.js'
import type { ApiResponse } from '../../response/api-response.js'
import type { ResponseContent } from '../../response/body-serializer.js'
import { absentObject, deletedObject } from '../../response/rejections.js'
import type { ApiRequest } from '../../route.js'
import { tokenJson } from '../../serializers/acl-json.js'
import { nounOf, withCas, type ObjectKind } from './check-and-set.js'

/** Returns the ID in a request's path. @throws MusterError 400 */
export const idInPath = ({ rest }: ApiRequest, kind: ObjectKind): string =>
  required(rest, `Bad request: Missing ${nounOf(kind)} ${kind === 'auth-method' ? 'name' : 'ID'}`)

/** @param field as Consul's message names it, such as `Role ID` */
export const idMismatch = (field: string): MusterError =>
  new MusterError('ACL_ID', `Bad request: ${field} in URL and payload do not match`, { status: 400 })

/** Requires that an object that was just written still exists. */
export function written<Stored>(kind: ObjectKind, object: Stored | undefined): Stored {
  if (object !== undefined) return object
  throw new MusterError('ACL_GONE', `the ${nounOf(kind)} was deleted immediately after it was written`)
}

export const objectContent = ({ consul }: ApiRequest, kind: ObjectKind, object: object | undefined): ResponseContent =>
  object === undefined ? absentObject(consul, nounOf(kind)) : builtJson(JSON.stringify(object))

/** Deletes the object in a request's path. */
export async function removeObject(
  { catalog }: RouteDeps,
  request: ApiRequest,
  kind: ObjectKind,
  remove: (id: string) => CatalogCommand<boolean>,
): Promise<ApiResponse> {
  const id = idInPath(request, kind)
  const { result } = await catalog.execute(withCas(request.query, kind, id, remove(id)), request.cause)
  return deletedObject(request.consul, nounOf(kind), result)
}

export const newTokenIds = () => ({ accessor: randomUUID(), secret: randomUUID() })

/** Executes a command that writes a token, and returns that token with its secret. */
export async function writeToken(
  catalog: RouteDeps['catalog'],
  request: ApiRequest,
  command: CatalogCommand<string>,
): Promise<TokenJson> {
  const { result } = await catalog.execute(command, request.cause)
  return tokenJson(written('token', catalog.tokens.get(result)), catalog, true, request.consul)
}
