import { count } from '../../../lib/text/count.js'
import type { CreatedJoinTokenJson } from '../../../model/api/acl.js'
import { putObject } from '../../acl/api.js'
import type { ApiClient } from '../../api/client.js'

/** The fewest that tolerate a failure. */
const recommendedServers = 3

/** Creates a join token for each server that is still missing and one for client agents, and says how to use them. */
export async function joinInstructions(admin: ApiClient): Promise<string> {
  const create = (Server: boolean): Promise<CreatedJoinTokenJson> =>
    putObject(admin, '/v1/acl/join-token', { Server, Description: 'muster init' })
  const missing = recommendedServers - (await admin.get<readonly string[]>('/v1/status/peers')).length
  const servers: CreatedJoinTokenJson[] = []
  while (servers.length < missing) servers.push(await create(true))
  return [
    section(`To add ${count(missing, 'more server')}, run one of these lines on each`, servers),
    section('To add client agents, run this line on each', [await create(false)]),
    '\nFor more join tokens, run "muster join-token create", with -server for a server.\n',
  ].join('')
}

function section(heading: string, tokens: readonly CreatedJoinTokenJson[]): string {
  const [first] = tokens
  if (first?.ExpirationTime === undefined) return ''
  const expiry = `${new Date(first.ExpirationTime).toISOString().slice(0, 16).replace('T', ' ')} UTC`
  return `\n${heading}, before ${expiry}:\n${tokens.map(({ Token }) => `  muster join ${Token}\n`).join('')}`
}
