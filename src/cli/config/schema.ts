import { editorSchema } from '../../generated/editor-schema.js'
import type { CliCommand } from '../command.js'

export const command: CliCommand = {
  usage: 'schema',
  description:
    'Prints the JSON Schema of configuration files. With it, an editor completes and explains keys, and marks most errors.',
  examples: [['muster schema > muster.schema.json', 'commit it, outside the configuration directory']],
  flags: [],
  rejectsArguments: true,
  run(_flags, io) {
    io.out(editorSchema)
    return Promise.resolve(0)
  },
}
