import { jsonOf } from '../../api-client/response.js'
import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import { printable } from '../../lib/text/printable.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { tryReadOrigins } from '../../api-client/origins.js'
import { whyHidden } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { reportEmpty } from '../output/report-empty.js'
import { keyArgument, kvQuery, kvPath, type KvPair } from '../../api-client/kv.js'

export const command: CliCommand = {
  usage: 'kv get [options] KEY_OR_PREFIX',
  description: 'Prints the raw value of a key followed by a newline, or all keys with a prefix.',
  examples: [
    ['muster kv get app/color', 'the value'],
    ['muster kv get -detailed app/color', 'with indexes, flags, the lock session and the file that declares it'],
    ['muster kv get -recurse app/', 'all keys with a prefix, as key:value'],
    ['muster kv get -keys app/', 'names only, up to the next slash'],
  ],
  flags: [
    boolFlag('base64', 'show values in base64'),
    boolFlag('detailed', 'show the metadata of each key'),
    boolFlag('keys', 'show names only'),
    boolFlag('recurse', 'show all keys that begin with the prefix'),
    stringFlag('separator', 'TEXT', 'with -keys: list names only up to this separator (default "/")'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  async run(flags, io) {
    const key = keyArgument(flags.positional[0])
    const usageError =
      flags.positional.length > 1
        ? `Too many arguments (expected 1, got ${flags.positional.length})`
        : key === '' && !flagIsSet(flags, 'keys') && !flagIsSet(flags, 'recurse')
          ? 'Missing KEY argument'
          : undefined
    if (usageError !== undefined) {
      io.err(`Error! ${usageError}\n`)
      return 1
    }
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    if (flagIsSet(flags, 'keys')) {
      const { names, hidden } = await namesBelow(client, key, flagValue(flags, 'separator') ?? '/')
      if (names.length === 0) reportEmpty(io, hidden)
      if (json) printJson(io, names)
      else io.out(names.map(name => `${printable(name)}\n`).join(''))
      return 0
    }
    const recurse = flagIsSet(flags, 'recurse')
    const { pairs, hidden } = await kvQuery(client, key, recurse ? { recurse: '' } : {})
    if (pairs.length === 0 && !recurse) {
      io.err(`Error! No key exists at: ${key}\n`)
      return 1
    }
    if (pairs.length === 0) reportEmpty(io, hidden)
    if (json) {
      printJson(io, recurse ? pairs.map(pairJson) : pairs.map(pairJson)[0])
      return 0
    }
    const value = (pair: KvPair): Buffer =>
      flagIsSet(flags, 'base64') ? Buffer.from(pair.value.toString('base64')) : pair.value
    // Piped output is not escaped.
    const label = ({ key }: KvPair): string => `${io.width === undefined ? key : printable(key)}:`
    const origins = flagIsSet(flags, 'detailed')
      ? await tryReadOrigins(client, 'key', recurse ? { prefix: key } : { id: key })
      : undefined
    pairs.forEach((pair, i) => {
      const head = origins && `${i === 0 ? '' : '\n'}${details(pair, origins.get(pair.key))}`
      io.out(Buffer.concat([Buffer.from(head ?? (recurse ? label(pair) : '')), value(pair), newline]))
    })
    return 0
  },
}

const newline = Buffer.from('\n')

/** Returns a key in the API's format, with the value in base64. */
const pairJson = (pair: KvPair): object => ({
  Key: pair.key,
  Value: pair.value.toString('base64'),
  Flags: pair.flags,
  LockIndex: pair.lockIndex,
  Session: pair.session,
  CreateIndex: pair.createIndex,
  ModifyIndex: pair.modifyIndex,
})

async function namesBelow(
  client: ApiClient,
  prefix: string,
  separator: string,
): Promise<{ readonly names: readonly string[]; readonly hidden: string | undefined }> {
  const response = await client.request('GET', kvPath(prefix), { keys: '', separator })
  return { names: response.status === 404 ? [] : jsonOf(response), hidden: whyHidden(response) }
}

/** Formats the metadata lines, ending with the `Value` label. */
function details({ key, flags, lockIndex, session, createIndex, modifyIndex }: KvPair, origin?: string): string {
  const lines = [
    ['CreateIndex', createIndex],
    ['Flags', flags],
    ['Key', printable(key)],
    ['LockIndex', lockIndex],
    ['ModifyIndex', modifyIndex],
    ...(origin === undefined ? [] : [['Origin', printable(origin)] as const]),
    ['Session', session === '' ? '-' : session],
  ] as const
  return `${lines.map(([name, text]) => `${name.padEnd(width)}${text}\n`).join('')}${'Value'.padEnd(width)}`
}

const width = 17
