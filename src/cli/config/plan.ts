import { MusterError } from '../../lib/errors.js'
import {
  boolFlag,
  flagIsSet,
  selectorFlag,
  stringFlag,
  type FlagSpec,
  type ParsedFlags,
} from '../../lib/process/flags.js'
import { count } from '../../lib/text/count.js'
import { printable } from '../../lib/text/printable.js'
import type { TemplatePreviewJson } from '../../model/api/config.js'
import { changeLines, changeSummary, hiddenChangesNote, isChangeReport, type ChangeReport } from './changes.js'
import { linesByHosts } from './host-changes.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { getMusterOnly } from '../api/consul-agent.js'
import type { Io } from '../output/io.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

const expandFlag: FlagSpec = boolFlag(
  'config-expand-env',
  'replace references such as ${NAME} in OLD and NEW; without them, fail unless the agent replaces references, which it does with its own environment',
)

const layoutFlags: readonly FlagSpec[] = [
  selectorFlag(
    'hosts',
    'DIR',
    'compare each subdirectory of DIR as the configuration of a different agent; DIR is relative to OLD and NEW',
  ),
  stringFlag(
    'shared',
    'PATH',
    "with -hosts, load this file or directory before each host's own; PATH is relative to OLD and NEW",
    { repeatable: true, rejectsEmpty: true },
  ),
  boolFlag(
    'stages',
    'with -hosts or deploy.json5, print only the order of a deployment, one line of hosts for each stage, and exit with 0 unless NEW has errors',
  ),
]

export const command: CliCommand = {
  usage: 'plan [options] [OLD NEW]',
  description:
    'With two directories, shows what changes from the configuration in OLD to the one in NEW, without an agent. If one of them has `deploy.json5`, it covers each host directory and each role. Without directories, it shows what a reload of the agent would change, without applying it, and for a template also the diff of its output. The marks are + added, ~ changed and - removed, each with the file and line that declares it.',
  exits: [
    [0, 'no changes, or -stages has printed the order'],
    [1, 'the files have errors, or the request to the agent failed'],
    [2, 'something would change'],
  ],
  examples: [
    ['muster plan base/conf conf', 'what a pull request changes'],
    ['muster plan old new', 'two checkouts of a fleet with deploy.json5'],
    ['muster plan -shared=common -hosts=hosts old new', 'two checkouts with a directory for each machine'],
    ['muster plan -shared=common -hosts=hosts -stages old new', 'the order in which to deploy to those machines'],
    ['muster plan', 'preview a reload on an agent that runs with -auto-reload-config=false'],
    ['muster plan -format=json', 'for scripts'],
  ],
  interspersed: true,
  flags: [formatFlag, ...layoutFlags, expandFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const hasPaths = flags.positional.length > 0 || layoutFlags.some(({ name }) => flags.values.has(name))
    const report = await (hasPaths ? planOfPaths : planOfAgent)(flags, io)
    const hasErrors = report.Diagnostics.some(({ Severity }) => Severity === 'error')
    if (report.Stages !== undefined) {
      for (const { Text } of report.Diagnostics) io.err(`${Text}\n`)
      if (hasErrors) return 1
      io.err(lostServiceLines(report))
      if (json) printJson(io, report)
      else for (const hosts of report.Stages) io.out(`${printable(hosts.join(' '))}\n`)
      return 0
    }
    if (json) printJson(io, report)
    else {
      for (const { Text } of report.Diagnostics) io.err(`${Text}\n`)
      io.out((report.Hosts === undefined ? changeLines : linesByHosts)(report, io.color))
      io.out(lostServiceLines(report))
      io.err(hiddenChangesNote(report))
      for (const preview of report.Templates ?? []) io.out(previewLines(preview))
      if (hasErrors && hasPaths) io.err('The plan is incomplete until the errors are fixed.\n')
      else if (hasPaths && isEmpty(report) && isPartial(report))
        io.out('The plan is empty, but it may not cover all files; see the warnings.\n')
      else io.out(isEmpty(report) ? 'No changes.\n' : `Plan: ${changeSummary(report)}${settingsSummary(report)}\n`)
    }
    if (hasErrors) return 1
    if (report.Templates?.some(preview => preview.Error !== '') === true) return 1
    return isEmpty(report) ? 0 : 2
  },
}

async function planOfAgent(flags: ParsedFlags, io: Io): Promise<ChangeReport> {
  const client = await ApiClient.connect(flags, io)
  const report = await getMusterOnly<unknown>(client, '/v1/agent/plan', 'reload plan')
  if (!isChangeReport(report)) throw new MusterError('CLI_ANSWER', 'the response is not a plan')
  if (flagIsSet(flags, expandFlag.name) && report.ExpandsEnv !== true)
    throw new MusterError(
      'CLI_NOT_EXPANDED',
      'the agent runs without -config-expand-env, so a reload would not replace references',
      {
        hint: 'restart the agent with that flag; "muster validate -config-expand-env" checks the files without it',
      },
    )
  return report
}

async function planOfPaths(flags: ParsedFlags, io: Io): Promise<ChangeReport> {
  const [oldPath = '', newPath = '', ...more] = flags.positional
  if (oldPath === '' || newPath === '' || more.length > 0)
    throw new MusterError('USAGE', 'plan compares either two directories, or an agent with its own files', {
      hint: 'write "muster plan OLD NEW", or "muster plan" without a directory, -hosts, -shared and -stages',
    })
  const unused = clientFlags.find(({ name }) => flags.values.has(name))
  if (unused !== undefined)
    throw new MusterError('USAGE', `-${unused.name} has no meaning with two directories, since no agent is involved`)
  // Loaded on demand, because a request to an agent needs no validator.
  const { planOfCheckouts } = await import('./plan-checkouts.js')
  return planOfCheckouts(oldPath, newPath, flags, io)
}

/** Whether -hosts or -shared seems to be missing. A pull request shows only the output, and not the warnings. */
const isPartial = ({ Diagnostics }: ChangeReport): boolean =>
  Diagnostics.some(({ Text }) => Text.includes(' not compared'))

const lostServiceLines = ({ LostServices = [] }: ChangeReport): string =>
  LostServices.map(({ Name }) => `Service ${printable(Name)} loses all its instances.\n`).join('')

const settingsSummary = ({ SettingValues = [] }: ChangeReport): string =>
  SettingValues.length === 0 ? '' : `; ${count(SettingValues.length, 'setting')} changed`

const isEmpty = ({ Changes, Settings, NeedsRestart, HasHiddenChanges }: ChangeReport): boolean =>
  HasHiddenChanges !== true && Changes.length === 0 && Settings.length === 0 && NeedsRestart.length === 0

function previewLines({ Destination, Diff, Error, Warning }: TemplatePreviewJson): string {
  if (Error + Warning !== '') return `\n${Destination} would not be written: ${Error}${Warning}\n\n`
  return Diff === '' ? '' : `\n--- ${Destination}\n+++ ${Destination}\n${Diff}\n`
}
