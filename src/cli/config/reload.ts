import { unexpected } from '../../api-client/response.js'
import { grouped } from '../../lib/data/grouped.js'
import { tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { changeLines, changeSummary, hiddenChangesNote, isChangeReport, type ChangeReport } from './changes.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import { localTime } from '../changes/local-time.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { denialWarnings, readDenials } from '../services/sync-denials.js'

export const command: CliCommand = {
  usage: 'reload [options]',
  description:
    'Reloads the configuration files of the agent, waits for the result and shows the changes, or the errors with their positions. It first shows what the agent has applied by itself in the last minute. A file with errors never removes anything from the running configuration.',
  exits: [
    [0, 'all changes were applied'],
    [1, 'a file was rejected, the sync of a declared service or check was denied, or the request failed'],
  ],
  examples: [['muster reload', 'show the effect of an edit, and restore services that the API has overridden']],
  interspersed: true,
  flags: [formatFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    if (flags.positional.length > 0)
      await (await import('./reload-arguments.js')).checkReloadArguments(client, flags.positional, io)
    const response = await client.request('PUT', '/v1/agent/reload', { format: 'json' })
    const { status, body } = response
    // Consul agents return an empty body.
    if (status === 200 && body.trim() === '') {
      if (json) printJson(io, {})
      else io.out('Configuration reload triggered\n')
      return 0
    }
    const report = tryParseJson(body)
    if (!isChangeReport(report)) {
      const { code, message, hint } = unexpected(response)
      throw new MusterError(code, `Error reloading: ${message}`, hint === undefined ? {} : { hint })
    }
    const isApplied = status === 200 && report.Outcome === 'applied'
    const denials = await readDenials(client)
    const isSynced = denials.every(({ Origin }) => Origin === '' || Origin === 'api' || Origin.startsWith('docker:'))
    if (json) {
      printJson(io, { ...report, ...(denials.length > 0 && { Denied: denials }) })
      return isApplied && isSynced ? 0 : 1
    }
    io.out(alreadyAppliedLines(report, io.color))
    for (const { Text } of report.Diagnostics) io.err(`${Text}\n`)
    io.out(changeLines(report, io.color))
    io.err(hiddenChangesNote(report))
    if (denials.length > 0) io.err(denialWarnings(denials))
    if (!isApplied) {
      io.err(
        report.Outcome === 'partly'
          ? `Reloaded in part (${changeSummary(report)}): files that are invalid or empty keep their last valid version.\n`
          : 'Nothing was reloaded: the running configuration is unchanged.\n',
      )
      return 1
    }
    if (!isSynced) {
      io.err(`Reloaded (${changeSummary(report)}), but the servers deny entries of the files.\n`)
      return 1
    }
    io.out(
      `Configuration reload triggered: ${changeSummary(report)} in ${Math.max(1, Math.round(report.Took ?? 0))} ms\n`,
    )
    return 0
  },
}

/** The changes that are printed for each second of automatic reloads. */
const maxApplied = 20

/** The lines are indented, so that a script which parses the changes of this reload does not match them. */
function alreadyAppliedLines(report: ChangeReport, color: boolean): string {
  const now = new Date()
  const sections = [...grouped(report.AlreadyApplied ?? [], ({ At }) => localTime(At, now))].map(([time, reloads]) => {
    const Changes = reloads.flatMap(one => one.Changes)
    const Settings = reloads.flatMap(one => one.Settings)
    const shown = changeLines({ ...report, Changes: Changes.slice(0, maxApplied), Settings, NeedsRestart: [] }, color)
    const omitted = Changes.length - maxApplied
    const lines = omitted > 0 ? `${shown}and ${omitted} more, which -format=json lists\n` : shown
    return `Applied automatically at ${time}:\n${lines.replaceAll(/^(?=.)/gm, '  ')}`
  })
  const isNothingNew =
    report.Outcome === 'applied'
    && report.HasHiddenChanges !== true
    && report.Changes.length + report.Settings.length === 0
  const tail = sections.length > 0 && isNothingNew ? ['The files have not changed since then.\n'] : []
  return [...sections, ...tail].join('')
}
