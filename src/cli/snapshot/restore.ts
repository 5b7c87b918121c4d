import fs from 'node:fs/promises'
import { warningOf, successful } from '../../api-client/response.js'
import { checkArchive } from '../../backup/index.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { fileArgument, openSnapshot, readSnapshot } from './snapshot-file.js'

/** The flags that are parameters of the API. */
const parameters = ['acl', 'no-copy', 'allow-unprotected']

export const command: CliCommand = {
  usage: 'snapshot restore [options] FILE',
  description:
    'Replaces the catalog, keys, sessions and prepared queries with the contents of FILE. Writes made since the snapshot are lost. '
    + 'The server first saves the state that it replaces, and the command prints how to go back. '
    + 'If this running cluster has saved the snapshot, ACL objects and join tokens stay as they are. '
    + 'A file that is damaged or does not fit is rejected before anything changes. Consul snapshots can be '
    + 'restored too: data that muster does not support is skipped and reported.',
  examples: [
    ['muster snapshot restore backup.snap', 'in this datacenter'],
    ['muster snapshot inspect consul.snap', 'preview what would be skipped in a Consul snapshot'],
  ],
  flags: [
    boolFlag('acl', "also restore the ACL objects and join tokens of this cluster's own snapshot"),
    boolFlag('no-copy', 'do not save the state that the restore replaces'),
    boolFlag(
      'allow-unprotected',
      'restore a Consul snapshot with ACLs even if this cluster serves its data without a token',
    ),
    ...clientFlags,
    ...serverFlags,
  ],
  async run(flags, io) {
    const file = fileArgument(flags, io)
    // A pipe can be read only once. The server also verifies the archive before it changes anything.
    const stats = await fs.stat(file).catch(() => undefined)
    if (stats?.isFile() === true || stats?.isDirectory() === true) await readSnapshot(file, checkArchive)
    const archive = await openSnapshot(file)
    const query = Object.fromEntries(parameters.filter(name => flagIsSet(flags, name)).map(name => [name, '']))
    const client = await ApiClient.connect(flags, io)
    const response = await client
      .request('PUT', '/v1/snapshot', query, archive, io.interrupted)
      .catch((error: unknown) => {
        throw io.interrupted.aborted ? interruptedError() : explainLostConnection(error)
      })
      .finally(() => archive.destroy())
    const notes = warningOf(successful(response))?.split(' | ') ?? []
    io.out('Restored snapshot\n')
    for (const note of notes) io.err(`  note: ${note}\n`)
    return 0
  },
}

const interruptedError = (): MusterError =>
  new MusterError('CLI_INTERRUPTED', 'interrupted; if the server has received the whole file, the restore goes on', {
    hint: '"muster changes" shows whether it has started and ended. The server saves the previous state in before-restore/ in its data directory',
  })

function explainLostConnection(error: unknown): unknown {
  if (!(error instanceof MusterError) || !['ECONNRESET', 'EPIPE'].includes(errorCode(error.cause) ?? '')) return error
  return new MusterError(error.code, 'the agent closed the connection, so the restore may have been interrupted', {
    cause: error,
    hint: 'run "muster doctor" on a server; if it lists restore-incomplete, follow its remedy',
  })
}
