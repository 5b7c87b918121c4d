import fs from 'node:fs/promises'
import { replaceVerified } from '../../lib/fs/durable-files.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { SnapshotMeta } from '../../backup/snapshot/index.js'
import { Client } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { Command } from '../command.js'
import { fileArgument, verifySnapshot } from './snapshot-file.js'

export const command: Command = {
  usage: 'snapshot save [options] FILE',
  description:
    'Saves a point-in-time snapshot of the catalog, keys, sessions and prepared queries to FILE. The file appears under its name only after it is written '
    + 'to disk, read back and verified. It contains every key, so only its owner can read it.',
  examples: [
    ['muster snapshot save backup.snap', 'from this datacenter'],
    ['muster snapshot save -stale backup.snap', 'from any server, even without a leader'],
  ],
  flags: [...clientFlags, ...serverFlags],
  async run(flags, io) {
    const file = fileArgument(flags, io)
    const { bytes } = await (await Client.connect(flags, io)).download('/v1/snapshot')
    const { Index: index, Build: build } = await saveVerified(file, bytes)
    io.out(`Saved and verified snapshot to index ${index}\n`)
    // Consul archives have no `Build` field.
    if (build === '') io.err('  note: this is a Consul archive; both Consul and muster can restore it\n')
    return 0
  },
}

/** Writes the archive, verifies it on disk and returns its metadata. */
async function saveVerified(file: string, bytes: Buffer): Promise<SnapshotMeta> {
  try {
    return await replaceVerified(file, bytes, async temporary => verifySnapshot(await fs.readFile(temporary)))
  } catch (cause) {
    if (cause instanceof MusterError) throw cause
    throw new MusterError('CLI_FILE', `Error creating snapshot file: ${errorMessage(cause)}`, {
      cause,
      hint: 'specify a file in a writable directory',
    })
  }
}
