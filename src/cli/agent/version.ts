import { buildDate, consulVersionNames } from '../../consul-version.js'
import { consulCompatibility, version } from '../../version.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

export const command: CliCommand = {
  usage: 'version [options]',
  description: 'Shows the muster version and the Consul API versions that it supports.',
  examples: [['muster version -format=json', 'for scripts']],
  flags: [formatFlag],
  run(flags, io) {
    if (wantsJson(flags))
      printJson(io, {
        Version: version,
        Consul: consulCompatibility,
        Node: process.version,
        Revision: '',
        Prerelease: '',
        BuildDate: buildDate,
        FIPS: '',
        RPC: { Default: 2, Min: 2, Max: 3 },
      })
    else
      io.out(
        `muster v${version}\nSpeaks the API of Consul ${consulVersionNames.join(' and ')}; runs on Node.js ${process.version}\n`,
      )
    return Promise.resolve(0)
  },
}
