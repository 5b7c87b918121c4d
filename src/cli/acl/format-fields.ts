import { boolFlag, flagIsSet, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { printable } from '../../lib/text/printable.js'
import type {
  AclObjectJson,
  LinksJson,
  TemplateVariablesJson,
  LinkJson,
  ServiceIdentityJson,
} from '../../model/api/acl.js'
import { printJson, wantsJson, asLines } from '../output/format.js'
import type { Io } from '../output/io.js'

export const metaFlag: FlagSpec = boolFlag('meta', 'show indexes and hashes too')

export type Pair = readonly [name: string, value: string | undefined]

/** Formats name-value pairs, one per line, with the values aligned. A pair without a value is omitted. */
export const lines = (width: number, pairs: readonly Pair[]): readonly string[] =>
  pairs.flatMap(([name, value]) => (value === undefined ? [] : `${`${name}:`.padEnd(width)}${printable(value)}`))

/** Returns the file that declares an object, if any, and the fields that `-meta` adds. */
export function metaPairs(
  { Origin, Hash, CreateIndex, ModifyIndex }: AclObjectJson,
  withMeta: boolean,
): readonly Pair[] {
  if (!withMeta) return [['Origin', Origin]]
  return [
    ['Origin', Origin],
    ['Hash', Hash && Buffer.from(Hash, 'base64').toString('hex')],
    ['Create Index', String(CreateIndex)],
    ['Modify Index', String(ModifyIndex)],
  ]
}

/** Formats linked policies, roles and identities. Empty sections are omitted. */
export const linkLines = (links: LinksJson): readonly string[] => [
  ...titled('Policies', links.Policies, linkText),
  ...titled('Roles', links.Roles, linkText),
  ...titled('Service Identities', links.ServiceIdentities, one => withDatacenters(one.ServiceName, one)),
  ...titled('Node Identities', links.NodeIdentities, one => `${one.NodeName} (Datacenter: ${one.Datacenter})`),
  ...titled('Templated Policies', links.TemplatedPolicies, one => {
    const name = variableName(one.TemplateVariables) ?? ''
    return withDatacenters(`${one.TemplateName}${name === '' ? '' : ` (Name: ${name})`}`, one)
  }),
]

const linkText = ({ ID, Name }: LinkJson): string => `${ID ?? ''} - ${Name ?? ''}`

const withDatacenters = (text: string, { Datacenters = [] }: Pick<ServiceIdentityJson, 'Datacenters'>): string =>
  `${text} (Datacenters: ${Datacenters.length === 0 ? 'all' : Datacenters.join(', ')})`

const titled = <Item>(title: string, items: readonly Item[] | null | undefined, format: (item: Item) => string) =>
  items?.length ? [`${title}:`, ...items.map(format).map(printable).map(indented)] : []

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
  io.out(all.map(one => asLines(format(one, flagIsSet(flags, 'meta')))).join(separator))
}

function indexesFirst(item: object): object {
  const { CreateIndex, ModifyIndex, ...rest } = item as Partial<AclObjectJson>
  return CreateIndex === undefined ? item : { CreateIndex, ModifyIndex, ...rest }
}

export const variableName = (variables: TemplateVariablesJson | undefined): string | undefined =>
  variables?.Name ?? variables?.name
