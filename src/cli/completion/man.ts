import fs from 'node:fs'
import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import type { CliCommand, CommandEntry, HelpSection } from '../command.js'
import { version } from '../../version.js'
import { flagUsage } from '../output/flag-usage.js'
import { similarNames } from '../output/similar-names.js'

/** A man page and its file name, such as `muster-kv-get.1`. */
interface ManPage {
  readonly file: string
  readonly text: string
}

/** Generates `muster(1)` with the command list, and one page per command with its `-h` content. */
async function manPages(tasks: readonly HelpSection[]): Promise<readonly ManPage[]> {
  const commands = tasks.flatMap(task => task.commands)
  const pages = commands.map(async entry => page(pageName(entry), commandPage(entry, (await entry.load()).command)))
  return [page('muster', overviewPage(tasks)), ...(await Promise.all(pages))]
}

const pageName = ({ name }: Pick<CommandEntry, 'name'>): string => `muster-${name.replaceAll(' ', '-')}`

const page = (name: string, parts: readonly string[]): ManPage => ({
  file: `${name}.1`,
  text: [`.TH ${name.toUpperCase()} 1 "" "muster ${version}"`, ...parts, ''].join('\n'),
})

function overviewPage(tasks: readonly HelpSection[]): readonly string[] {
  return [
    ...section('NAME', 'muster \\- service discovery from files'),
    ...section('SYNOPSIS', '.B muster', '.I COMMAND', '[options]'),
    ...section(
      'DESCRIPTION',
      escaped(
        'Drop a service definition into a directory: an agent runs its checks, registers it in the catalog and serves it over DNS and HTTP. Commands connect to the agent at MUSTER_HTTP_ADDR, or at 127.0.0.1:8500 by default.',
      ),
    ),
    ...section(
      'COMMANDS',
      ...tasks.flatMap(({ title, commands }) => [
        `.SS ${title}`,
        ...commands.flatMap(({ name, summary }) => commandItem(name, summary)),
      ]),
      '.SS Similar names',
      ...similarNames.flatMap(([name, purpose]) => commandItem(name, purpose)),
    ),
  ]
}

const commandItem = (name: string, text: string): readonly string[] => [
  '.TP',
  `\\fB${escaped(pageName({ name }))}\\fR(1)`,
  escaped(text),
]

const commandPage = (
  entry: CommandEntry,
  { usage, description, examples, exits, flags }: CliCommand,
): readonly string[] => [
  ...section('NAME', `${escaped(pageName(entry))} \\- ${escaped(entry.summary)}`),
  ...section('SYNOPSIS', `.B muster ${escaped(usage)}`),
  ...section('DESCRIPTION', escaped(description)),
  ...(flags.length > 0
    ? section('OPTIONS', ...flags.flatMap(flag => ['.TP', `.B ${escaped(flagUsage(flag))}`, escaped(flag.help)]))
    : []),
  ...section('EXAMPLES', ...examples.flatMap(([line, meaning]) => ['.TP', `.B ${escaped(line)}`, escaped(meaning)])),
  ...(exits === undefined
    ? []
    : section('EXIT STATUS', ...exits.flatMap(([code, when]) => ['.TP', `.B ${code}`, escaped(when)]))),
  ...section('SEE ALSO', '.BR muster (1)'),
]

const section = (title: string, ...lines: readonly string[]): readonly string[] => [`.SH ${title}`, ...lines]

/** Escapes text for roff, so that hyphens can be copied and no line is parsed as a request. */
const escaped = (text: string): string =>
  text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll('"', '\\(dq')
    .replaceAll(/^(?=[.'])/gm, '\\&')

/**
 * Creates `muster man`. The command list is a parameter because it includes this command, so importing it would be
 * circular.
 */
export const manCommand = (tasks: readonly HelpSection[]): CliCommand => ({
  usage: 'man FOLDER',
  description:
    'Writes man pages to a directory: muster.1 and one page for each command, with the same content as -h. The Debian package includes these pages.',
  examples: [['muster man ~/.local/share/man/man1', 'then "man muster" and "man muster-kv-get" show them']],
  flags: [],
  async run({ positional: [folder, ...more] }, io) {
    if (folder === undefined || more.length > 0)
      throw new MusterError('USAGE', 'exactly one FOLDER argument is required', {
        hint: 'the folder is created if it does not exist',
      })
    const directory = path.resolve(io.cwd, folder)
    fs.mkdirSync(directory, { recursive: true })
    const pages = await manPages(tasks)
    for (const { file, text } of pages) fs.writeFileSync(path.join(directory, file), text)
    io.out(`Wrote ${pages.length} pages to ${directory}.\n`)
    return 0
  },
})
