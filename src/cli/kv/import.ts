import { readUint64 } from '../../lib/data/big-numbers.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { flagValue, stringFlag } from '../../lib/process/flags.js'
import { fieldsOf, type Fields } from '../../lib/data/plain-data.js'
import { isAllowedInPath, printable } from '../../lib/text/printable.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { tryReadOrigins } from '../../api-client/origins.js'
import type { CliCommand } from '../command.js'
import { unwrapBase64, readDataText } from '../input/data-argument.js'
import type { Io } from '../output/io.js'
import { keyArgument, kvPairs } from '../../api-client/kv.js'
import { parseUserJson } from '../input/parse-json.js'
import { batchesOf, mayHaveApplied, writeBatch, type KeyWrite } from './write-batches.js'

interface ExportedKey {
  readonly key: string
  readonly flags: bigint
  readonly value: Buffer
}

export const command: CliCommand = {
  usage: 'kv import [options] DATA',
  description:
    'Imports the output of "muster kv export". DATA is @FILE, - for stdin, or the JSON itself. All input is parsed before the first key is written. Keys that the servers declare are skipped, which is an error if they differ. It prints each key that it has written, and stops at the first key that fails. If a response is lost, it also lists the keys that may have been written.',
  examples: [
    ['muster kv import @backup.json', 'from a file'],
    ['muster kv export app/ | muster kv import -prefix=copy -', 'copy under another prefix'],
  ],
  flags: [
    stringFlag('prefix', 'PREFIX', 'write the keys under this prefix', { rejectsEmpty: true }),
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  async run(flags, io) {
    const [argument] = flags.positional
    if (argument === undefined || flags.positional.length > 1) {
      io.err(
        argument === undefined
          ? 'Error! Missing DATA argument\n'
          : `Error! Too many arguments (expected 1, got ${flags.positional.length})\n`,
      )
      return 1
    }
    if (argument === '') {
      io.err('Error! Empty DATA argument\n')
      return 1
    }
    if (!/^(?:-$|@|\s*[[{])/.test(argument))
      throw new MusterError('CLI_DATA', 'Cannot unmarshal data: the argument is no JSON list', {
        hint: 'to import a file, write @ before its name',
      })
    const entries = readEntries(await readDataText(argument, io), io)
    const prefix = keyArgument(flagValue(flags, 'prefix')).replace(/\/$/, '')
    const client = await ApiClient.connect(flags, io)
    const origins = await tryReadOrigins(client, 'key', { prefix })
    const writes: KeyWrite[] = []
    let code = 0
    for (const entry of entries) {
      const key = prefix === '' ? entry.key : `${prefix}/${keyArgument(entry.key)}`
      const origin = origins.get(key)
      if (origin === undefined) writes.push({ ...entry, key })
      else if ((await kvPairs(client, key, {})).some(one => one.flags === entry.flags && one.value.equals(entry.value)))
        io.out(`Unchanged: ${printable(key)}\n`)
      else {
        io.err(`Error! Did not import ${printable(`${key}: it is declared at ${origin}`)}, and differs\n`)
        code = 1
      }
    }
    // The first key goes alone, so that a wrong address or datacenter puts no other key in doubt.
    for (const part of [writes.slice(0, 1), writes.slice(1)])
      for (const batch of batchesOf(part)) await importBatch(client, batch, io)
    return code
  },
}

/** @throws MusterError CLI_ANSWER, CLI_UNREACHABLE; the preceding keys remain written */
async function importBatch(client: ApiClient, batch: readonly KeyWrite[], io: Io): Promise<void> {
  const lines = (label: string): string => batch.map(({ key }) => `${label}: ${printable(key)}\n`).join('')
  const importEach = async (): Promise<void> => {
    for (const write of batch) await importBatch(client, [write], io)
  }
  // A transaction accepts keys that no path may name, which `kv get` and `kv delete` could not reach.
  if (batch.length > 1 && !batch.every(({ key }) => isAllowedInPath(key))) return importEach()
  try {
    await writeBatch(client, batch, io.interrupted)
    io.out(lines('Imported'))
  } catch (cause) {
    if (!(cause instanceof MusterError)) throw cause
    // Single writes find the key that caused a rejection, and fit a limit that is lower than the default.
    if (batch.length > 1 && !mayHaveApplied(cause)) return importEach()
    if (batch.length > 1 || io.interrupted.aborted) io.err(lines('May have been imported'))
    if (io.interrupted.aborted) throw new MusterError('CLI_INTERRUPTED', 'the import was interrupted')
    throw new MusterError(cause.code, `Failed writing data for key ${batch[0]?.key}: ${cause.message}`, {
      cause,
      hint: cause.hint,
    })
  }
}

/** @throws MusterError CLI_DATA naming the invalid entry */
function readEntries(source: string, io: Io): readonly ExportedKey[] {
  let parsed: unknown
  try {
    parsed = parseUserJson(source)
  } catch (cause) {
    throw invalidData(errorMessage(cause), cause)
  }
  if (!Array.isArray(parsed)) throw invalidData('a list of entries was expected')
  const ignored = new Set<string>()
  const entries = parsed.map((entry: unknown, i) => {
    const { key, flags, value, ...others } = fields(entry)
    const number = readUint64(flags ?? 0)
    if (typeof key !== 'string' || key === '') throw invalidData(`entry ${i} has no key`)
    for (const name of Object.keys(others).filter(name => !apiFields.has(name))) {
      // A misspelled "value" would overwrite the key with nothing.
      if (value === undefined) throw invalidData(`"${key}" has the unknown field "${name}" and no "value"`)
      ignored.add(name)
    }
    if (number === undefined) throw invalidData(`flags of "${key}" must be an unsigned 64-bit integer`)
    const bytes =
      typeof value === 'string'
        ? unwrapBase64(value)
        : value === undefined || value === null
          ? Buffer.alloc(0)
          : undefined
    if (bytes === undefined) throw invalidData(`the value of "${key}" is not in base64`)
    return { key, flags: number, value: bytes }
  })
  for (const name of ignored) io.err(`Warning: the unknown field "${printable(name)}" is ignored\n`)
  return entries
}

/** Fields of the API's listings and of Consul's exports that an import does not restore. */
const apiFields = new Set(['createindex', 'modifyindex', 'lockindex', 'session', 'namespace', 'partition'])

/** Lowercases an entry's field names so that API output can be imported too. */
const fields = (entry: unknown): Fields =>
  Object.fromEntries(Object.entries(fieldsOf(entry)).map(([name, value]) => [name.toLowerCase(), value]))

const invalidData = (reason: string, cause?: unknown): MusterError =>
  new MusterError('CLI_DATA', `Cannot unmarshal data: ${reason}`, { cause })
