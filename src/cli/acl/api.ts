import { errorMessage, MusterError } from '../../lib/errors.js'
import { flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { isUuid } from '../../lib/text/uuid.js'
import { unexpected, type Client, type Query } from '../api/client.js'
import type { Io } from '../output/io.js'
import { aclCommandError } from './command-errors.js'
import type { Policy } from './objects.js'

/** For each kind of object with an ID: its name in messages, its list endpoint and its ID field. */
const kinds = {
  token: { called: 'token', list: 'tokens', id: 'AccessorID' },
  policy: { called: 'policy', list: 'policies', id: 'ID' },
  role: { called: 'role', list: 'roles', id: 'ID' },
  rule: { called: 'rule', list: 'binding-rules', id: 'ID' },
} as const

type Kind = keyof typeof kinds

const listHint = (kind: Kind): string => `run "muster acl ${kind === 'rule' ? 'binding-rule' : kind} list" to list them`

/**
 * Resolves an ID prefix to the full ID. A full ID is returned unchanged.
 * @throws MusterError CLI_ACL if the prefix matches no ID or more than one
 */
export async function fullId(client: Client, kind: Kind, beginning: string): Promise<string> {
  if (isUuid(beginning)) return beginning
  const { called, list, id } = kinds[kind]
  const words = `Error determining ${kind === 'rule' ? 'binding rule' : called} ID`
  let all: readonly Readonly<Record<string, unknown>>[]
  try {
    all = await client.get<readonly Readonly<Record<string, unknown>>[]>(`/v1/acl/${list}`)
  } catch (error) {
    throw aclCommandError(`${words}: ${errorMessage(error)}`, error instanceof MusterError ? error.hint : undefined)
  }
  const ids = all.map(one => String(one[id])).filter(one => one.toLowerCase().startsWith(beginning.toLowerCase()))
  const [found, another] = ids
  if (found === undefined)
    throw aclCommandError(`${words}: No such ${called} ID with prefix: ${beginning}`, listHint(kind))
  if (another !== undefined)
    throw aclCommandError(`${words}: ${ids.length} ${called} IDs begin with ${beginning}`, 'use a longer prefix')
  return found
}

/**
 * Returns the ID of the policy or role selected by -id or -name.
 * @throws MusterError CLI_ACL if neither flag is set or the object does not exist
 */
export async function namedId(client: Client, kind: 'policy' | 'role', flags: ParsedFlags): Promise<string> {
  const [id = '', name = ''] = [flagValue(flags, 'id'), flagValue(flags, 'name')]
  if (id !== '') return fullId(client, kind, id)
  if (name === '') throw aclCommandError('Must specify either the -id or -name parameters')
  const response = await client.request('GET', `/v1/acl/${kind}/name/${encodeURIComponent(name)}`)
  if (isMissing(response))
    throw aclCommandError(`Error determining ${kind} ID: No such ${kind} with name ${name}`, listHint(kind))
  if (response.status !== 200) throw unexpected(response)
  return (JSON.parse(response.body) as { readonly ID: string }).ID
}

/**
 * Returns the accessor ID for a token secret.
 * @throws MusterError CLI_ANSWER
 */
export async function accessorOf(client: Client, secret: string): Promise<string> {
  const response = await client.request('GET', '/v1/acl/token/self', { token: secret })
  if (response.status !== 200) throw unexpected(response)
  return (JSON.parse(response.body) as { readonly AccessorID: string }).AccessorID
}

/**
 * GETs an object.
 * @throws MusterError CLI_ACL with `notFoundMessage` if it does not exist
 */
export async function readObject<Found>(
  client: Client,
  path: string,
  missing: string,
  query: Query = {},
): Promise<Found> {
  const response = await client.request('GET', path, query)
  if (response.status === 404) throw aclCommandError(missing, 'use the list command to see what exists')
  if (response.status !== 200) throw unexpected(response)
  return JSON.parse(response.body) as Found
}

/** PUTs an object. @throws MusterError CLI_ANSWER */
export const putObject = async <Made>(client: Client, path: string, body: unknown): Promise<Made> =>
  JSON.parse((await client.put(path, {}, body)).body) as Made

/**
 * PUTs a policy and prints the agent's warning about unrecognized words in its rules.
 * @throws MusterError CLI_ANSWER
 */
export async function putPolicy(client: Client, io: Io, path: string, policy: unknown): Promise<Policy> {
  const { headers, body } = await client.put(path, {}, policy)
  const warning = headers['x-muster-warning']
  if (typeof warning === 'string') io.err(`Warning: ${warning}\n`)
  return JSON.parse(body) as Policy
}

/** DELETEs an object. @throws MusterError CLI_ANSWER */
export async function deleteObject(client: Client, path: string): Promise<void> {
  const response = await client.request('DELETE', path)
  if (response.status !== 200) throw unexpected(response)
}

const isMissing = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 404 || (status === 403 && body.trim() === 'ACL not found')
