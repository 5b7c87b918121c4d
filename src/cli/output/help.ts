import type { CliCommand, CommandEntry } from '../command.js'
import { commands, tasks } from '../commands.js'
import { flagUsage } from './flag-usage.js'
import { similarNames } from './similar-names.js'
import { table } from './table.js'

/** Returns the list of all commands, for `muster help` and usage errors. */
export function overview(): string {
  return [
    'Usage: muster COMMAND [options]\n',
    'Service discovery from files: put a service definition in a directory, and find it over DNS and HTTP.\n',
    ...tasks.map(task => `${task.title}:\n${summaries(task.commands)}`),
    `Similar names:\n${indent(table(similarNames))}`,
    'muster COMMAND -h shows the options of a command and examples.\n',
  ].join('\n')
}

const summaries = (entries: readonly CommandEntry[]): string =>
  indent(table(entries.map(({ name, summary }) => [name, summary])))

/** Lists the commands in a group such as `catalog`. */
export function groupHelp(group: string): string {
  const members = commands.filter(({ name }) => name.startsWith(`${group} `))
  return `Usage: muster ${group} COMMAND [options]\n\nCommands:\n${summaries(members)}`
}

export function commandHelp(command: CliCommand): string {
  const parts = [`Usage: muster ${command.usage}\n`, `${command.description}\n`]
  if (command.examples.length > 0) {
    parts.push(`Examples:\n${indent(table(command.examples.map(([line, meaning]) => [line, meaning])))}`)
  }
  if (command.flags.length > 0)
    parts.push(`Options:\n${indent(table(command.flags.map(flag => [flagUsage(flag), flag.help])))}`)
  if (command.exits !== undefined)
    parts.push(`Exit codes:\n${indent(table(command.exits.map(([code, when]) => [String(code), when])))}`)
  return parts.join('\n')
}

const indent = (text: string): string => text.replaceAll(/^(?=.)/gm, '  ')
