import fs from 'node:fs/promises'
import { checkArchive } from '../../backup/index.js'
import { flagIsSet } from '../../lib/process/flags.js'
import { ApiClient, unexpected } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { fileArgument, openSnapshot, readSnapshot } from './snapshot-file.js'

export const command: CliCommand = {
  usage: 'snapshot restore [options] FILE',
  description:
    'Replaces the catalog, keys, sessions and prepared queries with the contents of FILE. Writes made since the snapshot are lost, '
    + "but the members' tokens, removals and the management token in the servers' files are retained. "
    + 'Deleted tokens that become valid again are listed by ID. A damaged file is '
    + 'rejected before anything changes. Agents re-register their services automatically. Consul snapshots can be '
    + 'restored too: data that muster does not support is skipped and reported.',
  examples: [
    ['muster snapshot restore backup.snap', 'in this datacenter'],
    ['muster snapshot inspect consul.snap', 'preview what would be skipped in a Consul snapshot'],
  ],
  flags: [
    {
      name: 'allow-unprotected',
      type: 'bool',
      help: 'restore a Consul snapshot with ACLs even if this cluster serves its data without a token',
    },
    ...clientFlags,
    ...serverFlags,
  ],
  async run(flags, io) {
    const file = fileArgument(flags, io)
    // A pipe can be read only once. The server also verifies the archive before it changes anything.
    if ((await fs.stat(file).catch(() => undefined))?.isFile() === true) await readSnapshot(file, checkArchive)
    const archive = await openSnapshot(file)
    const query = flagIsSet(flags, 'allow-unprotected') ? { 'allow-unprotected': '' } : {}
    const response = await (
      await ApiClient.connect(flags, io)
    )
      .request('PUT', '/v1/snapshot', query, archive)
      .finally(() => archive.destroy())
    if (response.status !== 200) throw unexpected(response)
    io.out('Restored snapshot\n')
    const notes = response.headers['x-muster-warning']
    if (typeof notes === 'string') for (const note of notes.split(' | ')) io.err(`  note: ${note}\n`)
    return 0
  },
}
