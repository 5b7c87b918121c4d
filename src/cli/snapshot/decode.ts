import { readArchive } from '../../backup/index.js'
import { decodeRecords } from '../../migration/index.js'
import { jsonText } from '../../lib/json/write.js'
import type { CliCommand } from '../command.js'
import { fileArgument, readSnapshot } from './snapshot-file.js'

export const command: CliCommand = {
  usage: 'snapshot decode FILE',
  description:
    'Prints each record of a muster or Consul snapshot as one line of JSON, with binary values in base64. The output includes token secrets, and the fields of the records may change between releases. Needs no agent.',
  examples: [['muster snapshot decode backup.snap', 'one JSON object per line']],
  flags: [],
  async run(flags, io) {
    const saved = await readSnapshot(fileArgument(flags, io), readArchive)
    for (const record of decodeRecords(saved)) io.out(`${jsonText(record)}\n`)
    return 0
  },
}
