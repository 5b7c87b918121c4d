import { successful, warningOf } from '../../api-client/response.js'
import type { ApiQuery } from '../../api-client/types.js'
import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, intFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { printable } from '../../lib/text/printable.js'
import type { JoinTokenJson } from '../../model/api/acl.js'
import type { KeyringPoolJson } from '../../model/api/operator.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

/** Keyring operations: flag, HTTP method and progress message. */
const changes = [
  ['install', 'POST', 'Installing new gossip encryption key...'],
  ['use', 'PUT', 'Changing primary gossip encryption key...'],
  ['remove', 'DELETE', 'Removing gossip encryption key...'],
] as const

export const command: CliCommand = {
  usage: 'keyring [options]',
  description:
    'Shows and changes the keys that agents use to authenticate to each other and encrypt traffic. To rotate a key, install a new one, use it, and remove the old one. Do not replace a stolen key this way: anyone who has it would receive the new key.',
  examples: [
    ['muster keyring -list', 'all keys, and how many agents have each'],
    ['muster keyring -install="$KEY"', 'install a key from "muster keygen" on all agents'],
    ['muster keyring -use="$KEY"', 'make it the primary key'],
  ],
  flags: [
    boolFlag('list', 'list all keys'),
    boolFlag('list-primary', 'list the primary keys'),
    stringFlag('install', 'KEY', 'add a key', { rejectsSecond: true }),
    stringFlag('use', 'KEY', 'encrypt with this key from now on', { rejectsSecond: true }),
    stringFlag('remove', 'KEY', 'remove a key that is not in use', { rejectsSecond: true }),
    intFlag('relay-factor', 'for Consul API compatibility: number of nodes that relay each response, 0 to 5'),
    boolFlag('local-only', 'with -list: query only this datacenter'),
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments: 'specify one key with -install=KEY, -use=KEY or -remove=KEY',
  async run(flags, io) {
    const listing = flagIsSet(flags, 'list') || flagIsSet(flags, 'list-primary')
    const chosen = changes.filter(([name]) => flagValue(flags, name) !== undefined)
    if (chosen.length + Number(flagIsSet(flags, 'list')) + Number(flagIsSet(flags, 'list-primary')) > 1)
      throw new MusterError('USAGE', 'Only a single action is allowed')
    const [change] = chosen
    if (!listing && change === undefined)
      throw new MusterError('USAGE', 'One of -list, -list-primary, -install, -use and -remove must be given')
    const query = parameters(flags, listing)
    const json = wantsJson(flags)
    if (json && !listing) throw new MusterError('USAGE', '-format=json is for -list and -list-primary only')
    const client = await ApiClient.connect(flags, io)
    if (change === undefined) {
      if (!json) io.out('==> Gathering installed encryption keys...\n\n')
      const pools = (await client.get<KeyringPoolJson[]>('/v1/operator/keyring', query)).map(pool =>
        flagIsSet(flags, 'list-primary') ? { ...pool, Keys: pool.PrimaryKeys ?? {} } : pool,
      )
      if (json) printJson(io, pools)
      else io.out(pools.map(poolText).join('\n'))
      return 0
    }
    const [name, method, text] = change
    io.out(`==> ${text}\n`)
    const body = JSON.stringify({ Key: flagValue(flags, name) })
    const response = successful(await client.request(method, '/v1/operator/keyring', query, body))
    const warning = warningOf(response)
    if (warning !== undefined) io.err(`Warning: ${printable(warning)}.\n`)
    if (name !== 'install') io.err(await rotatedJoinTokens(client))
    return 0
  },
}

/** Names the join tokens that were valid until the primary key changed, if the caller may list them. */
async function rotatedJoinTokens(client: ApiClient): Promise<string> {
  const tokens = await client.get<readonly JoinTokenJson[]>('/v1/acl/join-tokens').catch(() => [])
  return tokens
    .filter(({ Status }) => Status === 'key-rotated')
    .map(({ ID, Description }) => (Description === '' ? ID : `${ID} (${printable(Description)})`))
    .map(name => `Warning: the join token ${name} is for a previous key, and no longer works. Replace it.\n`)
    .join('')
}

function parameters(flags: ParsedFlags, listing: boolean): ApiQuery {
  const relay = Number(flagValue(flags, 'relay-factor') ?? '0')
  if (relay < 0 || relay > 5) throw new MusterError('USAGE', `-relay-factor must be 0 to 5, found ${relay}`)
  const local = flagIsSet(flags, 'local-only')
  if (local && !listing) throw new MusterError('USAGE', '-local-only is for -list and -list-primary only')
  return { 'relay-factor': relay === 0 ? undefined : String(relay), 'local-only': local ? 'true' : undefined }
}

const poolText = ({ WAN, Datacenter, NumNodes, Keys }: KeyringPoolJson): string =>
  `${WAN ? 'WAN' : `${Datacenter} (LAN)`}:\n${Object.entries(Keys)
    .map(([key, count]) => `  ${key} [${count}/${NumNodes}]\n`)
    .join('')}`
