import { flagIsSet, type ParsedFlags, type FlagSpec } from '../../lib/process/flags.js'
import { printable } from '../../lib/text/printable.js'
import type { AclObjectJson, LinksJson, TemplateVariablesJson } from '../../model/api/acl.js'
import { printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'

export const metaFlag: FlagSpec = { name: 'meta', type: 'bool', help: 'show indexes and hashes too' }

/** Formats name-value pairs, one per line, with the values aligned. */
export const lines = (width: number, pairs: readonly (readonly [name: string, value: string])[]): readonly string[] =>
  pairs.map(([name, value]) => `${`${name}:`.padEnd(width)}${printable(value)}`)

/** Returns the file that declares an object, if any, and the fields that `-meta` adds. */
export const metaPairs = (
  { Origin, Hash, CreateIndex, ModifyIndex }: AclObjectJson,
  withMeta: boolean,
): readonly (readonly [string, string])[] => [
  ...(Origin === undefined ? [] : [['Origin', Origin] as const]),
  ...(Hash === undefined || !withMeta ? [] : [['Hash', Buffer.from(Hash, 'base64').toString('hex')] as const]),
  ...(withMeta
    ? ([
        ['Create Index', String(CreateIndex)],
        ['Modify Index', String(ModifyIndex)],
      ] as const)
    : []),
]

/** Formats linked policies, roles and identities. Empty sections are omitted. */
export const linkLines = (links: LinksJson): readonly string[] => [
  ...titled(
    'Policies',
    (links.Policies ?? []).map(({ ID, Name }) => `${ID ?? ''} - ${Name ?? ''}`),
  ),
  ...titled(
    'Roles',
    (links.Roles ?? []).map(({ ID, Name }) => `${ID ?? ''} - ${Name ?? ''}`),
  ),
  ...titled(
    'Service Identities',
    (links.ServiceIdentities ?? []).map(one => `${one.ServiceName} (Datacenters: ${datacenterList(one.Datacenters)})`),
  ),
  ...titled(
    'Node Identities',
    (links.NodeIdentities ?? []).map(one => `${one.NodeName} (Datacenter: ${one.Datacenter})`),
  ),
  ...titled(
    'Templated Policies',
    (links.TemplatedPolicies ?? []).map(one => {
      const name = variableName(one.TemplateVariables) ?? ''
      return `${one.TemplateName}${name === '' ? '' : ` (Name: ${name})`} (Datacenters: ${datacenterList(one.Datacenters)})`
    }),
  ),
]

const datacenterList = (datacenters: readonly string[] | undefined): string =>
  datacenters === undefined || datacenters.length === 0 ? 'all' : datacenters.join(', ')

const titled = (title: string, items: readonly string[]): readonly string[] =>
  items.length === 0 ? [] : [`${title}:`, ...items.map(printable).map(indented)]

export const indented = (line: string): string => `   ${line}`

/** Formats a time as Go does: `2026-12-01 00:07:37.08 +0000 UTC`. */
export const formatGoTime = (time: string): string =>
  time.replace(
    /^([^T]+)T([^.Z]+)(\.\d+)?Z$/,
    (_all, day: string, clock: string, fraction: string | undefined) =>
      `${day} ${clock}${(fraction ?? '').replace(/\.?0+$/, '')} +0000 UTC`,
  )

/** Prints objects formatted by `format` and joined with `separator`, or as JSON with the indexes first. */
export function printObjects<Item extends object>(
  io: Io,
  flags: ParsedFlags,
  objects: Item | readonly Item[],
  format: (one: Item, withMeta: boolean) => readonly string[],
  separator = '',
): void {
  if (wantsJson(flags)) {
    printJson(io, Array.isArray(objects) ? objects.map(indexesFirst) : indexesFirst(objects), ' '.repeat(4))
    return
  }
  const all: readonly Item[] = Array.isArray(objects) ? objects : [objects as Item]
  io.out(
    all
      .map(one =>
        format(one, flagIsSet(flags, 'meta'))
          .map(line => `${line}\n`)
          .join(''),
      )
      .join(separator),
  )
}

function indexesFirst(item: object): object {
  const { CreateIndex, ModifyIndex, ...rest } = item as Partial<AclObjectJson>
  return CreateIndex === undefined ? item : { CreateIndex, ModifyIndex, ...rest }
}

export const variableName = (variables: TemplateVariablesJson | undefined): string | undefined =>
  variables?.Name ?? variables?.name
