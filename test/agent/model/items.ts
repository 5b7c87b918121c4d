// Agent settings, templates, watches and keys. Each is reduced to an ID and one value, so that the steps can declare,
// move and drop it like a service.
import path from 'node:path'
import type { Declared, Origin, Settings } from '../../../src/config/index.js'

export interface Item {
  /** The key of a setting, or `template-N`, `watch-N` or `key-N`. */
  readonly id: string
  readonly value: string | number | boolean
}

/** The values of all settings in {@link settingKeys}. */
export type SettingValues = Readonly<Record<string, Item['value']>>

export const variableReference = '${NAME}'
/** The disk adds the path. */
export const fileReference = '${file}'
export const variables = { NAME: 'from-variable' }

interface SettingKey {
  readonly byDefault: Item['value']
  readonly needsRestart?: true
  readonly read: (settings: Settings) => Item['value']
}

export const settingKeys: Readonly<Record<string, SettingKey>> = {
  'log_level': { byDefault: 'INFO', read: ({ log }) => log.level.toUpperCase() },
  'node_meta.rack': { byDefault: '', read: ({ nodeMeta }) => asWritten(nodeMeta.rack ?? '') },
  'enable_local_script_checks': { byDefault: false, read: settings => settings.enableLocalScriptChecks },
  'reject_api_overrides': { byDefault: true, read: settings => settings.rejectApiOverrides },
  'check_output_max_size': { byDefault: 4096, needsRestart: true, read: settings => settings.checkOutputMaxSize },
  'ports.dns': { byDefault: 8600, needsRestart: true, read: ({ ports }) => ports.dns },
  'encrypt': { byDefault: '', needsRestart: true, read: ({ encryption }) => encryption.encrypt },
}

export const isSetting = ({ id }: Pick<Item, 'id'>): boolean => id in settingKeys

/** Whether two files conflict if both have this ID. */
export const isExclusive = ({ id }: Item): boolean => /^(template|key)-/.test(id)

/** The schema rejects this value for `ports.dns`, so its file is invalid. */
export const wrongType = 'none'
/** These values are invalid only in the merged settings, so a later file may override them. HTTP has the port. */
export const unknownLevel = 'LOUD'
export const takenPort = 8500

export const isInvalid = ({ value }: Item): boolean =>
  value === wrongType || value === unknownLevel || value === takenPort

export const describeItem = ({ id, value }: Item): string => `${id} (${String(value)})`

/** Turns an inserted value back into its reference. Only the comparison with a fresh load examines such values. */
const asWritten = (value: string): string =>
  value === variables.NAME ? variableReference : /^(from-file-|\$\{file:)/.test(value) ? fileReference : value

export const readSettings = (settings: Settings): SettingValues =>
  Object.fromEntries(Object.entries(settingKeys).map(([key, { read }]) => [key, read(settings)]))

export function readItems({ templates, watches, objects }: Declared): readonly (Item & { readonly origin: Origin })[] {
  const items = [
    ...[...templates.values()].map(({ definition, origin }) => ({
      id: path.basename(definition.destination),
      value: definition.contents,
      origin,
    })),
    ...watches.map(({ written, origin }) => ({
      id: written.type === 'nodes' ? 'watch-1' : 'watch-2',
      value: (written.args as string[])[1] ?? '',
      origin,
    })),
    ...[...objects.values()].map(({ definition, origin }) => ({
      id: definition.name,
      value: definition.kind === 'key' && 'value' in definition.content ? definition.content.value : '',
      origin,
    })),
  ]
  return items.map(item => ({ ...item, value: asWritten(item.value) }))
}

/** The keys of these items in a file. Nothing renders the templates, runs the watches or writes the keys. */
export function writtenItems(items: readonly Item[]): object {
  const ofKind = (kind: string) => items.filter(({ id }) => id.startsWith(`${kind}-`))
  const lists = {
    templates: ofKind('template').map(({ id, value }) => ({ destination: `/rendered/${id}`, contents: value })),
    // A watch has no ID, so its type identifies it.
    watches: ofKind('watch').map(({ id, value }) => ({
      ...(id === 'watch-1' ? { type: 'nodes' } : { type: 'services' }),
      args: ['handler', value],
    })),
    kv: ofKind('key').map(({ id, value }) => ({ key: id, value })),
  }
  const settings = items.filter(isSetting).map(({ id, value }): [string, unknown] => {
    const [key = '', inner] = id.split('.')
    return [key, inner === undefined ? value : { [inner]: value }]
  })
  return Object.fromEntries([...settings, ...Object.entries(lists).filter(([, list]) => list.length > 0)])
}
