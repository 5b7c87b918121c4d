import { fromAnyRelease } from '../../compat/lower-case-reports.js'
import { changeLines, changeSummary, type ChangeReport } from '../changes.js'
import { Client } from '../client.js'
import { clientFlags } from '../client-settings.js'
import type { Command } from '../command.js'
import { getOwn } from '../consul-agent.js'
import { formatFlag, printJson, wantsJson } from '../format.js'

/** `muster plan`. */
export const command: Command = {
  usage: 'plan [options]',
  description:
    'Shows what a reload would change, without changing anything: + added, ~ changed, - removed, with the place that declares it.',
  exits: [
    [0, 'there is nothing to do'],
    [1, 'files are broken, or the agent could not be asked'],
    [2, 'a reload would change something'],
  ],
  examples: [
    ['muster plan', 'with an agent that runs -auto-reload-config=false: look before you reload'],
    ['muster plan -format=json', 'for scripts'],
  ],
  flags: [formatFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await Client.connect(flags, io)
    const report = fromAnyRelease(await getOwn<ChangeReport>(client, '/v1/agent/plan', 'plan of a reload'))
    if (json) printJson(io, report)
    else {
      for (const { Text } of report.Diagnostics) io.err(`${Text}\n`)
      io.out(changeLines(report, io.color))
      io.out(isEmpty(report) ? 'No changes.\n' : `Plan: ${changeSummary(report)}\n`)
    }
    if (report.Diagnostics.some(({ Severity }) => Severity === 'error')) return 1
    return isEmpty(report) ? 0 : 2
  },
}

const isEmpty = ({ Changes, Settings, NeedsRestart }: ChangeReport): boolean =>
  Changes.length === 0 && Settings.length === 0 && NeedsRestart.length === 0
