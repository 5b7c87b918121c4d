import { fromAnyRelease } from '../../compat/lower-case-reports.js'
import { MusterError } from '../../lib/errors.js'
import { flagIsSet, type FlagSpec } from '../../lib/process/flags.js'
import { changeLines, changeSummary, type ChangeReport } from './changes.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { getMusterOnly } from '../api/consul-agent.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

/** The agent reads the files, with its own flags and environment. */
const expandFlag: FlagSpec = {
  name: 'config-expand-env',
  type: 'bool',
  help: 'fail unless the agent replaces references such as ${NAME}, which it does with its own environment',
}

interface TemplatePreviewRow {
  readonly Destination: string
  readonly Diff: string
  readonly Error: string
  readonly Warning: string
}

interface ReloadPlanResponse extends ChangeReport {
  /** Absent in the response of an earlier release. */
  readonly Templates?: readonly TemplatePreviewRow[]
}

export const command: CliCommand = {
  usage: 'plan [options]',
  description:
    'Shows what a reload would change, without applying it: + added, ~ changed, - removed, each with the file and line that declares it. For a template, also shows the diff of its output.',
  exits: [
    [0, 'no changes'],
    [1, 'the files have errors, or the request to the agent failed'],
    [2, 'a reload would change something'],
  ],
  examples: [
    ['muster plan', 'preview a reload on an agent that runs with -auto-reload-config=false'],
    ['muster plan -format=json', 'for scripts'],
  ],
  flags: [formatFlag, expandFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const report = fromAnyRelease(await getMusterOnly<ReloadPlanResponse>(client, '/v1/agent/plan', 'reload plan'))
    if (flagIsSet(flags, expandFlag.name) && report.ExpandsEnv !== true)
      throw new MusterError(
        'CLI_NOT_EXPANDED',
        'the agent runs without -config-expand-env, so a reload would not replace references',
        {
          hint: 'restart the agent with that flag; "muster validate -config-expand-env" checks the files without it',
        },
      )
    if (json) printJson(io, report)
    else {
      for (const { Text } of report.Diagnostics) io.err(`${Text}\n`)
      io.out(changeLines(report, io.color))
      for (const preview of report.Templates ?? []) io.out(previewLines(preview))
      io.out(isEmpty(report) ? 'No changes.\n' : `Plan: ${changeSummary(report)}\n`)
    }
    if (report.Diagnostics.some(({ Severity }) => Severity === 'error')) return 1
    if (report.Templates?.some(preview => preview.Error !== '') === true) return 1
    return isEmpty(report) ? 0 : 2
  },
}

const isEmpty = ({ Changes, Settings, NeedsRestart }: ChangeReport): boolean =>
  Changes.length === 0 && Settings.length === 0 && NeedsRestart.length === 0

function previewLines({ Destination, Diff, Error, Warning }: TemplatePreviewRow): string {
  if (Error + Warning !== '') return `\n${Destination} would not be written: ${Error}${Warning}\n\n`
  return Diff === '' ? '' : `\n--- ${Destination}\n+++ ${Destination}\n${Diff}\n`
}
