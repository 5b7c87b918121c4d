import { createReadStream } from 'node:fs'
import path from 'node:path'
import { flagValue, stringFlag } from '../../lib/process/flags.js'
import { replaceUserFile } from '../../lib/fs/durable-files.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { checkArchive, type SnapshotMeta } from '../../backup/index.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { fileArgument } from './snapshot-file.js'

export const command: CliCommand = {
  usage: 'snapshot save [options] FILE',
  description:
    'Saves a point-in-time snapshot of the catalog, keys, sessions and prepared queries to FILE. The file appears under its name only after it is written '
    + 'to disk, read back and verified. It contains every key, so only its owner can read it.',
  examples: [
    ['muster snapshot save backup.snap', 'from this datacenter'],
    ['muster snapshot save -stale backup.snap', 'from any server, even without a leader'],
  ],
  flags: [
    stringFlag(
      'append-filename',
      'PARTS',
      'add these to the file name, before its extension: version, dc, node, status; separated by commas',
    ),
    ...clientFlags,
    ...serverFlags,
  ],
  async run(flags, io) {
    const argument = fileArgument(flags, io)
    if (flags.positional[0] === '-')
      throw new MusterError('USAGE', 'cannot save to the standard output, because FILE is read back and verified')
    const client = await ApiClient.connect(flags, io)
    const parts = flagValue(flags, 'append-filename') ?? ''
    const file = parts === '' ? argument : await withParts(client, argument, parts.split(','))
    const { Index: index, Build: build } = await saveVerified(file, client.download('/v1/snapshot', io.interrupted))
    io.out(`Saved and verified snapshot to index ${index}\n`)
    // Consul archives have no `Build` field.
    if (build === '') io.err('  note: this is a Consul archive; both Consul and muster can restore it\n')
    return 0
  },
}

/** The parts in the order in which they are appended. */
const nameParts: Readonly<Record<string, (self: AgentSelfJson) => string>> = {
  version: ({ Config }) => Config.Version,
  dc: ({ Config }) => Config.Datacenter,
  node: ({ Config }) => Config.NodeName,
  status: ({ Stats }) => (Stats.consul?.leader === 'true' ? 'leader' : 'follower'),
}

/** Returns the file's path with facts about the agent before the extension. */
async function withParts(client: ApiClient, file: string, requested: readonly string[]): Promise<string> {
  const unknown = requested.find(part => !Object.hasOwn(nameParts, part))
  if (unknown !== undefined)
    throw new MusterError('USAGE', `-append-filename: "${unknown}" is not one of ${Object.keys(nameParts).join(', ')}`)
  const self = await client.get<AgentSelfJson>('/v1/agent/self')
  const values = Object.entries(nameParts).flatMap(([part, read]) =>
    requested.includes(part) ? [read(self).replaceAll('/', '_')] : [],
  )
  const { dir, name, ext } = path.parse(file)
  return path.join(dir, [name, ...values].join('-') + ext)
}

/** Writes the archive, verifies it on disk and returns its metadata. */
async function saveVerified(file: string, archive: AsyncIterable<Buffer>): Promise<SnapshotMeta> {
  try {
    return await replaceUserFile(file, archive, verify)
  } catch (cause) {
    if (cause instanceof MusterError) throw cause
    throw new MusterError('CLI_FILE', `Error creating snapshot file: ${errorMessage(cause)}`, {
      cause,
      hint: 'specify a regular file in a writable directory that has enough free space',
    })
  }
}

async function verify(file: string): Promise<SnapshotMeta> {
  try {
    return await checkArchive(createReadStream(file))
  } catch (cause) {
    throw new MusterError('CLI_FILE', `Error verifying snapshot file: ${errorMessage(cause)}`, {
      cause,
      hint: 'the response was truncated or corrupted: save it again',
    })
  }
}
