// Each `width` is that of the terminal. If it is undefined, as for a file or pipe, nothing is wrapped.
import type { CliCommand, CommandEntry } from '../command.js'
import { commands, tasks } from '../commands.js'
import { definitionList } from './definition-list.js'
import { flagUsage } from './flag-usage.js'
import { similarNames } from './similar-names.js'
import { wrap } from './wrap.js'

const dailyCommands = [
  'agent',
  'ready',
  'init',
  'join',
  'validate',
  'plan',
  'reload',
  'status',
  'lookup',
  'checks',
  'maint',
  'members',
  'explain',
  'doctor',
  'changes',
  'monitor',
  'version',
]

const groups = Object.entries({
  'services': 'List, register and deregister the services of the agent',
  'catalog': 'List the datacenters, nodes and services of the cluster',
  'kv': 'Read and write keys',
  'template': 'Render templates and keep the files current',
  'snapshot': 'Back up and restore the servers',
  'join-token': 'Manage the tokens that add machines',
  'acl': 'Manage tokens, policies, roles and auth methods',
  'tls': 'Create certificates',
  'operator': 'Manage Raft and autopilot, and count usage',
  'mirror': 'Clean up after a migration from Consul',
})

const introduction = (width: number | undefined): readonly string[] => [
  'Usage: muster COMMAND [options]\n',
  paragraph(
    'Service discovery from files: put a service definition in a directory, and find it over DNS and HTTP.',
    width,
  ),
]

const commandHelpHint = 'muster COMMAND -h shows the options of a command and examples.'

/** Lists the commands of daily use, and the groups. */
export function overview(width: number | undefined): string {
  const daily = dailyCommands.flatMap(name => commands.filter(entry => entry.name === name))
  return [
    ...introduction(width),
    `Common commands:\n${summaries(daily, width)}`,
    `Groups of commands:\n${definitionList(groups, width)}`,
    paragraph(commandHelpHint, width) + paragraph('muster help -all lists all commands.', width),
  ].join('\n')
}

/** Lists every command under its task. */
export const allCommands = (width: number | undefined): string =>
  [
    ...introduction(width),
    ...tasks.map(task => `${task.title}:\n${summaries(task.commands, width)}`),
    `Similar names:\n${definitionList(similarNames, width)}`,
    paragraph(commandHelpHint, width),
  ].join('\n')

/** Lists the commands in a group such as `catalog`. */
export function groupHelp(group: string, width: number | undefined): string {
  const members = commands.filter(({ name }) => name.startsWith(`${group} `))
  return `Usage: muster ${group} COMMAND [options]\n\nCommands:\n${summaries(members, width)}`
}

export function commandHelp(
  { usage, description, examples, flags, exits = [] }: CliCommand,
  width: number | undefined,
): string {
  const lists = Object.entries({
    'Examples': examples,
    'Options': flags.map(flag => [flagUsage(flag), flag.help] as const),
    'Exit codes': exits.map(([code, when]) => [String(code), when] as const),
  })
  return [
    paragraph(`Usage: muster ${usage}`, width),
    paragraph(description, width),
    ...lists.flatMap(([title, rows]) => (rows.length === 0 ? [] : `${title}:\n${definitionList(rows, width)}`)),
  ].join('\n')
}

const summaries = (entries: readonly CommandEntry[], width: number | undefined): string =>
  definitionList(
    entries.map(({ name, summary }) => [name, summary]),
    width,
  )

const paragraph = (text: string, width = Infinity): string => `${wrap(text, width).join('\n')}\n`
