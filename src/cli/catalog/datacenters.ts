import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { table } from '../output/table.js'

export const command: CliCommand = {
  usage: 'catalog datacenters [options]',
  description: 'Lists the known datacenters, one per line, nearest first.',
  examples: [['muster catalog datacenters', 'all datacenters']],
  flags: [formatFlag, ...clientFlags, ...serverFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const names = await (await ApiClient.connect(flags, io)).get<string[]>('/v1/catalog/datacenters')
    if (json) printJson(io, names)
    else io.out(table(names.map(name => [name])))
    return 0
  },
}
