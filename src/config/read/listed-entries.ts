import { objectLists, type ObjectList, type Path } from './keys.js'

export interface ListedEntry {
  readonly kind: 'service' | 'check' | 'watch' | 'template' | ObjectList
  readonly path: Path
  readonly item: unknown
}

const servicePath: Path = Object.freeze(['service'])
const checkPath: Path = Object.freeze(['check'])

/**
 * Lists a file's services, checks, watches, templates and objects, in that order. Entries of `services` and `checks`
 * come before `service` and `check`. Also lists what a node or a service contains.
 */
export function listedEntries(written: object): readonly ListedEntry[] {
  const lists = written as Readonly<Record<string, unknown>>
  const { service, services, check, checks, watches, templates } = lists
  return [
    ...ofList('service', 'services', services),
    ...ofSingle('service', servicePath, service),
    ...ofList('check', 'checks', checks),
    ...ofSingle('check', checkPath, check),
    ...ofList('watch', 'watches', watches),
    ...ofList('template', 'templates', templates),
    ...objectLists.flatMap(list => ofList(list, list, lists[list])),
  ]
}

const ofList = (kind: ListedEntry['kind'], key: string, list: unknown): readonly ListedEntry[] =>
  Array.isArray(list) ? list.map((item: unknown, i) => ({ kind, path: [key, i], item })) : []

const ofSingle = (kind: ListedEntry['kind'], path: Path, item: unknown): readonly ListedEntry[] =>
  item === undefined ? [] : [{ kind, path, item }]
