import type { ApiQuery } from '../../api-client/types.js'
import { capitalized } from '../../lib/text/capitalized.js'
import { flagValue, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import type { CliCommand } from '../command.js'
import { wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { deleteObject, putObject, readObject } from './api.js'
import { aclCommandError, runWithErrorPrefix } from './command-errors.js'
import { warnAboutDropped } from './dropped.js'
import { agentFlags, objectFlags } from './flags.js'
import { printObjects } from './format-fields.js'

export interface CommandContext {
  readonly client: ApiClient
  readonly flags: ParsedFlags
  readonly io: Io
}

/** Describes a kind of ACL object for the commands that all kinds have. */
export interface ObjectKind<Item> {
  /** Its name in messages. Commands and paths have a hyphen instead of a space. */
  readonly noun: string
  readonly listPath: string
  /** The flags that select one object: `-id`, `-name` or both. */
  readonly selectors: readonly FlagSpec[]
  /** Returns the key of the selected object in its path: the full ID, or the name if it has no ID. */
  resolve(context: CommandContext): Promise<string>
  readonly print: (io: Io, flags: ParsedFlags, item: Item) => void
  /** Formats an object in a list. */
  readonly entry: (item: Item, withMeta: boolean) => readonly string[]
  /** Replaces the plain PUT of create and update. */
  readonly put?: (context: CommandContext, path: string, body: object) => Promise<Item>
}

/** The help of a command, and its own flags. The connection and output flags follow them. */
interface CommandHelp extends Pick<CliCommand, 'description' | 'examples'> {
  readonly flags?: readonly FlagSpec[]
}

interface ObjectCommand extends CommandHelp {
  /** Defaults to the output and connection flags. */
  readonly commonFlags?: readonly FlagSpec[]
  errorPrefix(flags: ParsedFlags): string
  /** Runs before the client is set up. @throws MusterError CLI_ACL */
  validate?(flags: ParsedFlags): void
  run(context: CommandContext): Promise<void>
}

const slugOf = (noun: string): string => noun.replace(' ', '-')

function argumentHint(flags: readonly FlagSpec[]): string {
  const examples = flags
    .filter(({ name }) => name === 'id' || name === 'name')
    .map(({ name }) => `-${name}=${name.toUpperCase()}`)
  return `give each value its own flag, such as ${examples.join(' or ') || '-description=TEXT'}, and quote a value that contains spaces`
}

/** Builds the command `acl NOUN VERB`. */
export const objectCommand = (noun: string, verb: string, command: ObjectCommand): CliCommand => ({
  usage: `acl ${slugOf(noun)} ${verb} [options]`,
  description: command.description,
  examples: command.examples,
  flags: [...(command.flags ?? []), ...(command.commonFlags ?? objectFlags)],
  // A list has every object that an argument could name.
  ...(verb !== 'list' && { rejectsArguments: argumentHint(command.flags ?? []) }),
  run: (flags, io) =>
    runWithErrorPrefix(io, command.errorPrefix(flags), async () => {
      // Rejects an invalid -format before anything is changed.
      wantsJson(flags)
      command.validate?.(flags)
      await command.run({ client: await ApiClient.connect(flags, io), flags, io })
    }),
})

/** Returns a flag's value, or '' if it is not set. */
export const flagText = (flags: ParsedFlags, name: string): string => flagValue(flags, name) ?? ''

/** The value of the first selector that is set, quoted for a message. */
const selection = (selectors: readonly FlagSpec[], flags: ParsedFlags): string =>
  JSON.stringify(selectors.map(({ name }) => flagValue(flags, name)).find(value => value !== undefined) ?? '')

/**
 * @param action what cannot be done without the only selector, such as `update a role`
 * @throws MusterError CLI_ACL if none of the selectors is set
 */
export function requireSelector(selectors: readonly FlagSpec[], flags: ParsedFlags, action?: string): void {
  if (selectors.some(({ name }) => flagText(flags, name) !== '')) return
  const names = selectors.map(({ name }) => `-${name}`).join(' or ')
  if (selectors.length > 1) throw aclCommandError(`Must specify either the ${names} parameters`)
  const problem = action === undefined ? 'Must specify' : `Cannot ${action} without specifying`
  throw aclCommandError(`${problem} the ${names} parameter`)
}

const pathOf = (noun: string, key: string): string => `/v1/acl/${slugOf(noun)}/${encodeURIComponent(key)}`

function readByKey<Item>({ noun, selectors }: ObjectKind<Item>, client: ApiClient, key: string): Promise<Item> {
  const field = selectors.some(({ name }) => name === 'id') ? 'ID' : 'name'
  return readObject(client, pathOf(noun, key), `${capitalized(noun)} not found with ${field} ${JSON.stringify(key)}`)
}

/** Returns the `print` of a kind whose objects are formatted by `lines`. */
export const printWith =
  <Item extends object>(lines: ObjectKind<Item>['entry']): ObjectKind<Item>['print'] =>
  (io, flags, item) => {
    printObjects(io, flags, item, lines)
  }

const put = <Item>(kind: ObjectKind<Item>, context: CommandContext, path: string, body: object): Promise<Item> =>
  kind.put?.(context, path, body) ?? putObject(context.client, path, body)

interface CreateSpec<Item> extends CommandHelp {
  /** The names of the flags that must be set. */
  readonly required?: readonly string[]
  body(context: CommandContext): object | Promise<object>
  /** Runs once the object exists, and returns it as it is printed. */
  readonly afterCreate?: (context: CommandContext, item: Item) => Promise<Item>
}

export const createCommand = <Item>(kind: ObjectKind<Item>, spec: CreateSpec<Item>): CliCommand =>
  objectCommand(kind.noun, 'create', {
    ...spec,
    errorPrefix: () => `Failed to create new ${kind.noun}`,
    validate: flags => {
      const missing = spec.required?.find(name => flagText(flags, name) === '')
      if (missing !== undefined) throw aclCommandError(`Missing required '-${missing}' flag`)
    },
    run: async context => {
      const item = await put(kind, context, `/v1/acl/${slugOf(kind.noun)}`, await spec.body(context))
      kind.print(context.io, context.flags, (await spec.afterCreate?.(context, item)) ?? item)
    },
  })

interface ListSpec extends CommandHelp {
  readonly query?: (flags: ParsedFlags) => ApiQuery
  /** Printed between two objects. */
  readonly separator?: string
}

export const listCommand = <Item extends object>(kind: ObjectKind<Item>, spec: ListSpec): CliCommand =>
  objectCommand(kind.noun, 'list', {
    ...spec,
    errorPrefix: () => `Failed to retrieve the ${kind.noun} list`,
    run: async ({ client, flags, io }) => {
      const items = await client.get<readonly Item[]>(kind.listPath, spec.query?.(flags))
      printObjects(io, flags, items, kind.entry, spec.separator)
    },
  })

interface ReadSpec<Item> extends CommandHelp {
  readonly errorPrefix?: (flags: ParsedFlags) => string
  /** Replaces the read by key. */
  readonly read?: (context: CommandContext) => Promise<Item>
}

export const readCommand = <Item>(kind: ObjectKind<Item>, spec: ReadSpec<Item>): CliCommand =>
  objectCommand(kind.noun, 'read', {
    errorPrefix: flags => `Error reading ${kind.noun} ${selection(kind.selectors, flags)}`,
    ...spec,
    flags: kind.selectors,
    validate: flags => {
      requireSelector(kind.selectors, flags)
    },
    run: async context => {
      const item = await (spec.read?.(context) ?? readByKey(kind, context.client, await kind.resolve(context)))
      kind.print(context.io, context.flags, item)
    },
  })

interface UpdateSpec<Item> extends CommandHelp {
  /** Replaces the selectors of the kind. `flags` lists them. */
  readonly selectors?: readonly FlagSpec[]
  readonly errorPrefix?: (flags: ParsedFlags) => string
  /** Replaces the read of the current object. */
  readonly read?: (client: ApiClient, path: string) => Promise<Item>
  body(context: CommandContext, before: Item, key: string): object | Promise<object>
  /** Follows the warning about what the update has removed. */
  readonly droppedHint: string
}

export function updateCommand<Item extends object>(kind: ObjectKind<Item>, spec: UpdateSpec<Item>): CliCommand {
  const { noun } = kind
  const selectors = spec.selectors ?? kind.selectors
  return objectCommand(noun, 'update', {
    errorPrefix: flags => `Error updating ${noun} ${selection(selectors, flags)}`,
    ...spec,
    validate: flags => {
      requireSelector(selectors, flags, `update ${noun.startsWith('a') ? 'an' : 'a'} ${noun}`)
    },
    run: async context => {
      const key = await kind.resolve(context)
      const path = pathOf(noun, key)
      const before = await (spec.read?.(context.client, path) ?? readByKey(kind, context.client, key))
      const after = await put(kind, context, path, await spec.body(context, before, key))
      kind.print(context.io, context.flags, after)
      warnAboutDropped(context.io, before, after, spec.droppedHint)
    },
  })
}

export const deleteCommand = <Item>(kind: ObjectKind<Item>, help: CommandHelp): CliCommand =>
  objectCommand(kind.noun, 'delete', {
    ...help,
    flags: kind.selectors,
    commonFlags: agentFlags,
    errorPrefix: flags => `Error deleting ${kind.noun} ${selection(kind.selectors, flags)}`,
    validate: flags => {
      requireSelector(kind.selectors, flags)
    },
    run: async context => {
      const key = await kind.resolve(context)
      await deleteObject(context.client, pathOf(kind.noun, key))
      context.io.out(`${capitalized(kind.noun)} "${key}" deleted successfully\n`)
    },
  })
