import { version } from '../../version.js'
import type { Command, CommandEntry } from '../command.js'
import { flagUsage } from '../output/flag-usage.js'

/** A man page and its file name, such as `muster-kv-get.1`. */
export interface ManPage {
  readonly file: string
  readonly text: string
}

/** Generates `muster(1)` with the command list, and one page per command with its `-h` content. */
export async function manPages(commands: readonly CommandEntry[]): Promise<readonly ManPage[]> {
  const pages = commands.map(async entry => page(pageName(entry), commandPage(entry, (await entry.load()).command)))
  return [page('muster', overviewPage(commands)), ...(await Promise.all(pages))]
}

const pageName = ({ name }: CommandEntry): string => `muster-${name.replaceAll(' ', '-')}`

const page = (name: string, parts: readonly string[]): ManPage => ({
  file: `${name}.1`,
  text: [`.TH ${name.toUpperCase()} 1 "" "muster ${version}"`, ...parts, ''].join('\n'),
})

function overviewPage(commands: readonly CommandEntry[]): readonly string[] {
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
      ...commands.flatMap(entry => ['.TP', `\\fB${escaped(pageName(entry))}\\fR(1)`, escaped(entry.summary)]),
    ),
  ]
}

const commandPage = (
  entry: CommandEntry,
  { usage, description, examples, exits, flags }: Command,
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
