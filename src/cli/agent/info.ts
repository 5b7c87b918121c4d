import { printable } from '../../lib/text/printable.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson, asLines } from '../output/format.js'

export const command: CliCommand = {
  usage: 'info [options]',
  description: 'Shows the status and statistics of the agent, by section.',
  examples: [['muster info', 'all sections']],
  flags: [formatFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const { Stats } = await client.get<AgentSelfJson>('/v1/agent/self')
    if (json) {
      printJson(io, Stats)
      return 0
    }
    for (const [section, values] of sorted(Stats)) {
      const lines = sorted(values).map(([key, value]) => `\t${printable(key)} = ${printable(value)}`)
      io.out(asLines([`${printable(section)}:`, ...lines]))
    }
    return 0
  },
}

const sorted = <Value>(map: Readonly<Record<string, Value>>): [string, Value][] =>
  Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1))
