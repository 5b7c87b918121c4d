import { consulCompatibility, version } from '../../version.js'
import type { Command } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

export const command: Command = {
  usage: 'version [options]',
  description: 'Shows the muster version and the Consul API version that it supports.',
  examples: [['muster version -format=json', 'for scripts']],
  flags: [formatFlag],
  run(flags, io) {
    if (wantsJson(flags)) printJson(io, { Version: version, Consul: consulCompatibility, Node: process.version })
    else
      io.out(
        `muster v${version}\nSpeaks the API of Consul ${consulCompatibility}; runs on Node.js ${process.version}\n`,
      )
    return Promise.resolve(0)
  },
}
