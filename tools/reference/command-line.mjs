// Generates the CLI reference from the same help texts as -h, the man pages and shell completion.
import { blocks, code, fenced, listed, mergedRows, plain, table, toHeading } from './markdown.mjs'

const introduction = `# Command line

The same text, with more examples, is available from \`muster COMMAND -h\` and, if you installed a package, from \`man muster-COMMAND\`. Options start with one or two dashes and must come
before the arguments. Give an option's value after \`=\` or as the next argument. The exit code is 0 on success, 1 on failure and 127 for an unknown
command. Commands with other exit codes list them. Many commands accept the [options to reach an agent](#options-to-reach-an-agent) and the [options \`-datacenter\` and \`-stale\`](#options-of-reading-from-servers), which their sections do not repeat. A command without a usage line takes no arguments.

A boolean option accepts a value only after \`=\`, as in \`-wan=false\`. If an argument starts with a dash and is also the name of an option, write \`--\` before the first argument.

An argument that a command does not expect is a usage error, and nothing changes. Only commands that list everything, such as \`members\`, ignore it with a note. An option that selects a target, such as \`-service\` of \`maint\`, rejects an empty value, so that an unset shell variable does not select everything. It also rejects a second value.

\`-format=json\` prints machine-readable JSON with field names in the style of the [API](http-api.md), such as \`NodeName\` and \`ID\`. Settings use their configuration keys, such as \`node_name\`.`

/** An option that this many commands accept is described once, before the commands. */
const manyCommands = 6

/** A command that repeats this many options of an earlier command in its group refers to that command. */
const manyOptions = 4

/**
 * @param commands each command's name, summary and definition
 * @param tasks the headings of the help, each with its commands
 * @param similarNames how the commands with similar names differ
 * @param shared groups of options that many commands accept, each with a heading
 * @param usageOf formats an option as the help does
 */
export function commandLinePage({ commands, tasks, similarNames, shared, usageOf }) {
  const all = commands.map(({ name, command }) => ({ name, command, options: optionsOf(command.flags, usageOf) }))
  const groups = optionGroups(all, shared, usageOf)
  return blocks(
    introduction,
    '## Commands by task',
    '`muster help -all` prints the same list, with a summary of each command.',
    table(
      ['task', 'commands'],
      tasks.map(task => [task.title, task.commands.map(({ name }) => commandLink(name)).join(', ')]),
    ),
    '### Similar names',
    table(
      ['command', 'description'],
      similarNames.map(([name, text]) => [commandLink(name), plain(text)]),
    ),
    groups.map(group =>
      blocks(`## ${group.heading}`, !group.isNamed && acceptedBy(group, all), optionTable(group.options)),
    ),
    [...new Set(all.map(groupOf))].flatMap(group => {
      const members = all.filter(one => groupOf(one) === group)
      return members.length === 1 && members[0].name === group
        ? section('##', members[0], groups, [])
        : [`## ${group}`, ...members.map((member, at) => section('###', member, groups, members.slice(0, at)))]
    }),
  )
}

const groupOf = ({ name }) => name.split(' ')[0]

const optionsOf = (flags, usageOf) =>
  flags.map(flag => ({
    name: flag.name,
    usage: usageOf(flag),
    help: flag.help,
    key: flag.key,
    isRepeatable: flag.repeatable === true,
  }))

const has = ({ options }, option) => options.some(({ usage, help }) => usage === option.usage && help === option.help)

const hasAll = (command, { options }) => options.every(option => has(command, option))

/** Returns the groups of options that are described once. `isNamed` means that each command names those it accepts. */
function optionGroups(all, shared, usageOf) {
  const groups = shared.map(({ heading, flags }) => ({
    heading,
    options: optionsOf(flags, usageOf),
    isNamed: false,
  }))
  const others = { heading: 'Other shared options', options: [], isNamed: true }
  for (const option of all.flatMap(({ options }) => options)) {
    const isFrequent = all.filter(command => has(command, option)).length >= manyCommands
    if (isFrequent && ![...groups, others].some(group => has(group, option))) others.options.push(option)
  }
  return [...groups, others]
}

/** Says which commands accept all options of a group, with the shorter of the two possible lists. */
function acceptedBy(group, all) {
  const accepting = all.filter(command => hasAll(command, group))
  const others = all.filter(command => !accepting.includes(command))
  const names = commandNames(accepting, all)
  const exceptions = commandNames(others, all)
  return exceptions.length < names.length
    ? `Every command accepts these options, except ${listed(exceptions)}.`
    : `These options are accepted by ${listed(names)}.`
}

/** Names some of the commands, and abbreviates a group of which at most one command is missing. */
const commandNames = (some, all) =>
  [...new Set(some.map(groupOf))].flatMap(group => {
    const members = some.filter(one => groupOf(one) === group)
    const missing = all.filter(one => groupOf(one) === group && !members.includes(one))
    if (members.length <= 2 || missing.length > 1) return members.map(({ name }) => code(name))
    return `the ${code(group)} commands${missing.map(({ name }) => ` other than ${code(name)}`).join('')}`
  })

const hasNoEffect = ({ help }) => help.includes('no effect')

/** Options that have no effect for the same reason share a row. */
function optionTable(options) {
  const rowOf = ({ usage, help }) => [code(usage), plain(help)]
  const effective = options.filter(option => !hasNoEffect(option))
  return table(
    ['option', 'description'],
    [...effective.map(rowOf), ...mergedRows(options.filter(hasNoEffect).map(rowOf))],
  )
}

const setsKey = option => option.key !== undefined && !hasNoEffect(option)

/** Says where the keys are described that the options of a command set. */
const keyIntroductions = {
  agent: 'Each of the following options sets a [configuration key](configuration.md).',
  template:
    "Each of the following options sets a key of consul-template's configuration. `muster template -h` describes them.",
}

const keyOptionTable = (command, options) =>
  blocks(
    keyIntroductions[command],
    table(
      ['option', 'key'],
      options.map(({ usage, key, isRepeatable }) => [
        `${code(usage)}${isRepeatable ? ' (repeatable)' : ''}`,
        code(key),
      ]),
    ),
  )

const commandLink = name => toHeading(code(name), name)

/** @param earlier the commands of the same group that precede this one on the page */
function section(level, entry, groups, earlier) {
  const { name, command, options } = entry
  const own = options.filter(option => !groups.some(group => has(group, option)))
  const model = earlier.find(other => own.filter(option => has(other, option)).length >= manyOptions)
  const repeated = own.filter(option => model !== undefined && has(model, option))
  const described = own.filter(option => !repeated.includes(option) && !setsKey(option))
  const named = groups
    .filter(group => group.isNamed || !hasAll(entry, group))
    .flatMap(group =>
      group.options.filter(option => has(entry, option)).map(option => toHeading(flagName(option), group.heading)),
    )
  const example = command.examples.find(one => !repeatsUsage(name, one))
  return blocks(
    `${level} ${name}`,
    ![name, `${name} [options]`].includes(command.usage) && code(`muster ${command.usage}`),
    plain(command.description),
    example && fenced('sh', example.join('   # ')),
    described.length > 0 && optionTable(described),
    own.some(setsKey) && keyOptionTable(name, own.filter(setsKey)),
    model && `See ${toHeading(code(model.name), model.name)} for the options ${listed(repeated.map(flagName))}.`,
    named.length > 0 && `${own.length > 0 ? 'Also accepts' : 'Accepts'} ${listed(named)}.`,
    command.exits
      && table(
        ['exit code', 'meaning'],
        command.exits.map(([number, when]) => [String(number), plain(when)]),
      ),
  )
}

const flagName = ({ name }) => code(`-${name}`)

/** Whether an example says only what the heading and the options say. */
const repeatsUsage = (name, [line, meaning]) =>
  (line === `muster ${name}` && /^(?:all [\w ]+|a table|as text|list their names)?$/.test(meaning))
  || /^by (?:name|(?:accessor )?ID prefix)$/.test(meaning)
  || (line.startsWith(`muster ${name} -format=json`) && meaning === 'for scripts')
