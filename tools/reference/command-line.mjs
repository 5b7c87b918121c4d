// Generates the CLI reference from the same help texts as -h, the man pages and shell completion.
import { anchor, blocks, code, fenced, plain, table, toHeading } from './markdown.mjs'

const introduction = `# Command line

The same text is available from \`muster COMMAND -h\` and, if you installed a package, from \`man muster-COMMAND\`. Options start with one or two dashes and must come
before the arguments. Give an option's value after \`=\` or as the next argument. The exit code is 0 on success, 1 on failure and 127 for an unknown
command. Commands with other exit codes list them.

A boolean option accepts a value only after \`=\`, as in \`-wan=false\`. If an argument starts with a dash and is also the name of an option, write \`--\` before the first argument.

An argument that a command does not expect is a usage error, and nothing changes. Only commands that list everything, such as \`members\`, ignore it with a note. An option that selects a target, such as \`-service\` of \`maint\`, rejects an empty value, so that an unset shell variable does not select everything. It also rejects a second value.

\`-format=json\` prints machine-readable JSON with field names in the style of the [API](http-api.md), such as \`NodeName\` and \`ID\`. Settings use their configuration keys, such as \`node_name\`.`

/**
 * @param commands each command's name, summary and definition
 * @param tasks the headings of the help, each with its commands
 * @param similarNames how the commands with similar names differ
 * @param shared groups of options that many commands accept, each with a heading
 * @param usageOf formats an option as the help does
 */
export function commandLinePage({ commands, tasks, similarNames, shared, usageOf }) {
  const options = flags =>
    table(
      ['option', 'description'],
      flags.map(flag => [code(usageOf(flag)), plain(flag.help)]),
    )
  const groupOf = ({ name }) => name.split(' ')[0]
  return blocks(
    introduction,
    '## Commands by task',
    tasks.map(task =>
      commandTable(
        task.title,
        task.commands.map(({ name, summary }) => [name, summary]),
      ),
    ),
    commandTable('Similar names', similarNames),
    shared.map(({ heading, flags }) => blocks(`## ${heading}`, options(flags))),
    [...new Set(commands.map(groupOf))].flatMap(group => {
      const members = commands.filter(one => groupOf(one) === group)
      return members.length === 1 && members[0].name === group
        ? section('##', members[0], shared, options)
        : [`## ${group}`, ...members.map(member => section('###', member, shared, options))]
    }),
  )
}

const commandTable = (title, rows) =>
  blocks(
    `### ${title}`,
    table(
      ['command', 'description'],
      rows.map(([name, text]) => [toHeading(code(name), name), plain(text)]),
    ),
  )

function section(level, { name, command }, shared, options) {
  const isShared = flag => shared.some(({ flags }) => flags.includes(flag))
  const own = command.flags.filter(flag => !isShared(flag))
  const others = shared.filter(({ flags }) => flags.some(flag => command.flags.includes(flag)))
  return blocks(
    `${level} ${name}`,
    code(`muster ${command.usage}`),
    plain(command.description),
    command.examples.length > 0 && fenced('sh', exampleLines(command.examples)),
    own.length > 0 && options(own),
    others.length > 0
      && `${own.length > 0 ? 'Also accepts' : 'Accepts'} the ${others.map(({ heading }) => `[${heading.toLowerCase()}](${anchor(heading)})`).join(', ')}.`,
    command.exits
      && table(
        ['exit code', 'meaning'],
        command.exits.map(([number, when]) => [String(number), plain(when)]),
      ),
  )
}

/** Formats example commands with trailing comments, aligned unless a command is very long. */
function exampleLines(examples) {
  const width = Math.max(...examples.map(([line]) => line.length).filter(length => length <= 70), 0)
  return examples.map(([line, meaning]) => `${line.padEnd(width)}   # ${meaning}`).join('\n')
}
