import { jsonOf, successful, warningOf } from '../../api-client/response.js'
import type { ApiQuery } from '../../api-client/types.js'
import type { Fields } from '../../lib/data/plain-data.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { isUuid } from '../../lib/text/uuid.js'
import { anonymousAccessor } from '../../model/acl/access.js'
import type { PolicyJson } from '../../model/api/acl.js'
import type { ApiClient } from '../api/client.js'
import type { Io } from '../output/io.js'
import { aclCommandError } from './command-errors.js'

/** For each kind of object with an ID: its name in messages, its list endpoint and its ID field. */
const kinds = {
  token: { label: 'token', list: 'tokens', id: 'AccessorID' },
  policy: { label: 'policy', list: 'policies', id: 'ID' },
  role: { label: 'role', list: 'roles', id: 'ID' },
  rule: { label: 'rule', list: 'binding-rules', id: 'ID' },
} as const

type KindWithId = keyof typeof kinds

const listHint = (kind: KindWithId): string =>
  `run "muster acl ${kind === 'rule' ? 'binding-rule' : kind} list" to list them`

/**
 * Resolves an ID prefix to the full ID. A full ID is returned unchanged, and `anonymous` names that token.
 * @throws MusterError CLI_ACL if the prefix matches no ID or more than one
 */
export async function resolveId(client: ApiClient, kind: KindWithId, prefix: string): Promise<string> {
  if (isUuid(prefix)) return prefix
  if (kind === 'token' && prefix === 'anonymous') return anonymousAccessor
  const { label, list, id } = kinds[kind]
  const errorPrefix = `Error determining ${kind === 'rule' ? 'binding rule' : label} ID`
  const all = await client.get<readonly Fields[]>(`/v1/acl/${list}`).catch((error: unknown) => {
    throw aclCommandError(
      `${errorPrefix}: ${errorMessage(error)}`,
      error instanceof MusterError ? error.hint : undefined,
    )
  })
  const ids = all.map(one => String(one[id])).filter(one => one.toLowerCase().startsWith(prefix.toLowerCase()))
  const [found, another] = ids
  if (found === undefined)
    throw aclCommandError(`${errorPrefix}: No such ${label} ID with prefix: ${prefix}`, listHint(kind))
  if (another !== undefined)
    throw aclCommandError(`${errorPrefix}: ${ids.length} ${label} IDs begin with ${prefix}`, 'use a longer prefix')
  return found
}

/**
 * Returns the ID of the policy or role selected by -id or -name.
 * @throws MusterError CLI_ACL if the object does not exist
 */
export async function idFromFlags(client: ApiClient, kind: 'policy' | 'role', flags: ParsedFlags): Promise<string> {
  const id = flagValue(flags, 'id') ?? ''
  const name = flagValue(flags, 'name') ?? ''
  if (id !== '') return resolveId(client, kind, id)
  const response = await client.request('GET', `/v1/acl/${kind}/name/${encodeURIComponent(name)}`)
  if (isMissing(response))
    throw aclCommandError(`Error determining ${kind} ID: No such ${kind} with name ${name}`, listHint(kind))
  return jsonOf<{ readonly ID: string }>(response).ID
}

/**
 * Returns the accessor ID for a token secret.
 * @throws MusterError CLI_ANSWER
 */
export async function accessorOf(client: ApiClient, secret: string): Promise<string> {
  return jsonOf<{ readonly AccessorID: string }>(await client.request('GET', '/v1/acl/token/self', { token: secret }))
    .AccessorID
}

/**
 * GETs an object.
 * @throws MusterError CLI_ACL with `notFoundMessage` if it does not exist
 */
export async function readObject<Body>(
  client: ApiClient,
  path: string,
  notFoundMessage: string,
  query: ApiQuery = {},
): Promise<Body> {
  const response = await client.request('GET', path, query)
  if (response.status === 404) throw aclCommandError(notFoundMessage, 'use the list command to see what exists')
  return jsonOf<Body>(response)
}

/** PUTs an object. @throws MusterError CLI_ANSWER */
export const putObject = async <Created>(client: ApiClient, path: string, body: unknown): Promise<Created> =>
  jsonOf(await client.put(path, {}, body))

/**
 * PUTs a policy and prints the agent's warning about unrecognized words in its rules.
 * @throws MusterError CLI_ANSWER
 */
export async function putPolicy(client: ApiClient, io: Io, path: string, policy: unknown): Promise<PolicyJson> {
  const response = await client.put(path, {}, policy)
  const warning = warningOf(response)
  if (warning !== undefined) io.err(`Warning: ${warning}\n`)
  return jsonOf(response)
}

/** Returns the rules of a legacy token in the current syntax. @throws MusterError CLI_ANSWER */
export const translatedRules = async (client: ApiClient, accessor: string): Promise<string> =>
  successful(await client.request('GET', `/v1/acl/rules/translate/${accessor}`)).body

/** DELETEs an object. @throws MusterError CLI_ANSWER */
export async function deleteObject(client: ApiClient, path: string): Promise<void> {
  successful(await client.request('DELETE', path))
}

const isMissing = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 404 || (status === 403 && body.trim() === 'ACL not found')
