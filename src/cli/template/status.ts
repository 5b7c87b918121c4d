import type { TemplateJson } from '../../model/api/agent.js'
import { clientFlags } from '../api/client-settings.js'
import { ApiClient } from '../api/client.js'
import { getMusterOnly } from '../api/consul-agent.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

export const command: CliCommand = {
  usage: 'template status [options]',
  description:
    "Shows each of the agent's templates: its last render, its last error, the output of its command, and the keys that it waits for.",
  exits: [
    [0, 'every template is current'],
    [1, 'the request to the agent failed'],
    [2, 'a template is loading, waiting or failing'],
  ],
  examples: [
    ['muster template status', 'find out why a file is not updated'],
    ['muster template status -format=json', 'for scripts'],
  ],
  flags: [formatFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const rows = await getMusterOnly<readonly TemplateJson[]>(
      await ApiClient.connect(flags, io),
      '/v1/agent/templates',
      'templates',
    )
    if (json) printJson(io, rows)
    else io.out(rows.length === 0 ? 'The agent has no templates.\n' : rows.map(describe).join('\n'))
    return rows.every(({ State }) => State === 'ok') ? 0 : 2
  },
}

function describe(row: TemplateJson): string {
  const { LastError: error, LastCommand: run } = row
  const fields: readonly (readonly [label: string, text: string])[] = [
    ['State', row.State + (row.CommandPending ? ', command pending' : '')],
    ['Declared at', row.Origin],
    ['Source', row.Source],
    ['Waiting for', row.WaitingFor.join('\n')],
    ['Filtered', row.FilteredByACLs.map(query => `ACLs hide entries of ${query}`).join('\n')],
    ['Last render', row.LastRender ?? 'never'],
    ['Last write', row.LastWrite ?? ''],
    ['Last command', run === null ? '' : `${run.At} ${run.Error || 'succeeded'}\n${run.Output}`],
    ['Last error', error === null ? '' : `${error.At} ${error.Message}`],
    ['Note', row.Redacted ? "details are omitted, because this token cannot read all of the template's data" : ''],
  ]
  const lines = fields
    .filter(([, text]) => text !== '')
    .map(([label, text]) => `  ${`${label}:`.padEnd(14)}${text.trim().replaceAll('\n', `\n${' '.repeat(16)}`)}\n`)
  return `${row.Destination}\n${lines.join('')}`
}
