import { unfiltered, type AclFilter } from '../../../policy/index.js'
import { sameName } from '../../../lib/text/same-name.js'
import {
  checkKey,
  encodeCheck,
  encodeNode,
  encodeService,
  everyInstance,
  nodeKey,
  serviceKey,
  type CatalogReads,
  type Check,
  type Instance,
  type Node,
  type Service,
  type Topic,
} from '../../../catalog/index.js'
import { isExact, noFingerprint, type ViewId } from './view-messages.js'
import { storedCheckFields } from '../../../model/catalog/check-fields.js'
import { serviceFields } from '../../../model/catalog/service-fields.js'

/*
 * Selects and encodes the rows of a view on a server.
 */

/** A view's rows by store key, each as the JSON of a {@link ViewRow}. */
export type EncodedRows = ReadonlyMap<string, string>

interface ViewEntries {
  readonly nodes: readonly Node[]
  readonly services: readonly Service[]
  readonly checks: readonly Check[]
}

/** Returns the current rows of a view that the ACL filter allows. An unchanged entry yields the same string. */
export function rowsOf(
  catalog: CatalogReads,
  { kind, name }: Pick<ViewId, 'kind' | 'name'>,
  aclFilter: AclFilter = unfiltered,
): EncodedRows {
  if (kind === 'names')
    return new Map(aclFilter.of(catalog.services.names(), one => aclFilter.canRead('service', one.name)).map(namesRow))
  const all = entriesOf(catalog, kind, name, node => aclFilter.canRead('node', node.node))
  const nodes = aclFilter.of(all.nodes, one => aclFilter.canRead('node', one.node))
  const services = aclFilter.of(all.services, one => aclFilter.canReadInstance(one.node, one.name))
  const checks = aclFilter.of(all.checks, one => aclFilter.canReadCheck(one))
  const encoders = isExact(kind) ? exact : reduced
  const rows = new Map<string, string>()
  for (const node of nodes) rows.set(...encoders.node(node))
  for (const service of services) rows.set(...encoders.service(service))
  for (const check of checks) rows.set(...encoders.check(check))
  return rows
}

/**
 * Selects a view's entries. `service`, `node` and `address` are the reduced kinds, and the others are exact: `service`
 * and `instances` select the same entries, but encode them differently.
 */
function entriesOf(
  catalog: CatalogReads,
  kind: Exclude<ViewId['kind'], 'names'>,
  name: string,
  isVisible: (node: Node) => boolean,
): ViewEntries {
  switch (kind) {
    case 'service':
    case 'instances':
      return ofInstances(catalog.health.instances(name))
    case 'checks':
      return { ...noEntries, checks: catalog.health.corrected(catalog.checks.ofService(name)) }
    case 'nodes':
      return { ...noEntries, nodes: catalog.nodes.all() }
    case 'node': {
      // If only subdomains exist (node `a.b` for the name `b`), one of them lets DNS answer NODATA, not NXDOMAIN.
      const node = catalog.nodes.find(name) ?? catalog.nodes.below(name).find(isVisible)
      return node === undefined ? noEntries : { ...noEntries, nodes: [node] }
    }
    case 'node-entries': {
      const node = catalog.nodes.find(name)
      if (node === undefined) return noEntries
      return {
        nodes: [node],
        services: catalog.services.ofNode(node.node),
        checks: catalog.health.corrected(catalog.checks.ofNode(node.node)),
      }
    }
    case 'address': {
      const services = catalog.services.at(name).slice(0, maxOfAddress)
      const owners = services.flatMap(service => catalog.nodes.find(service.node) ?? [])
      return { ...noEntries, nodes: [...catalog.nodes.at(name).slice(0, maxOfAddress), ...owners], services }
    }
  }
}

/**
 * Returns the catalog topic (what a blocking query waits on) whose index advances when a view changes. Addresses have
 * no topics of their own, so those views use the whole tables.
 */
export function topicOf(catalog: CatalogReads, { kind, name }: Pick<ViewId, 'kind' | 'name'>): Topic {
  switch (kind) {
    case 'service':
    case 'instances':
      return catalog.health.topics.instances(name)
    case 'checks':
      return catalog.checks.topics.ofService(name)
    case 'nodes':
      return catalog.nodes.topics.all()
    case 'names':
      return name === everyInstance ? catalog.services.topics.all() : catalog.services.topics.names()
    case 'node-entries':
      return catalog.nodes.topics.one(name)
    case 'node': {
      const node = catalog.nodes.find(name)
      return node !== undefined && sameName(node.node, name)
        ? catalog.nodes.topics.one(node.node)
        : catalog.nodes.topics.all()
    }
    case 'address':
      return catalog.topics.all()
  }
}

const noEntries: ViewEntries = { nodes: [], services: [], checks: [] }

/** Maximum nodes and services per address. A reverse lookup returns only the first name. */
const maxOfAddress = 4

const ofInstances = (instances: readonly Instance[]): ViewEntries => ({
  nodes: instances.map(({ node }) => node),
  services: instances.map(({ service }) => service),
  checks: instances.flatMap(({ checks }) => checks),
})

/** Encodes all rows of a view at `index` as one line of the stream. */
export const snapshotLine = (id: ViewId, index: number, rows: EncodedRows, isFiltered: boolean): Buffer =>
  Buffer.from(`{${idText(id)}${filteredText(isFiltered)},"rows":[${[...rows.values()].join()}],"index":${index}}\n`)

type RowChanges = Readonly<Record<'put' | 'remove', readonly string[]>>

/** Encodes the changes in a view between two indexes. */
export const changeLine = (
  id: ViewId,
  from: number,
  to: number,
  { put, remove }: RowChanges,
  isFiltered: boolean,
): Buffer =>
  Buffer.from(
    `{${idText(id)}${filteredText(isFiltered)},"from":${from},"rows":[${put.join()}],"remove":${JSON.stringify(remove)},"index":${to}}\n`,
  )

const filteredText = (isFiltered: boolean): string => (isFiltered ? ',"filtered":true' : '')

const idText = ({ kind, name, fingerprint }: ViewId): string =>
  `"kind":${JSON.stringify(kind)},"name":${JSON.stringify(name)}${fingerprint === noFingerprint ? '' : `,"rights":${JSON.stringify(fingerprint)}`}`

/** Returns the rows that changed between two versions of a view, and the keys that were removed. */
export function difference(before: EncodedRows, after: EncodedRows): RowChanges {
  const put: string[] = []
  for (const [key, text] of after) if (before.get(key) !== text) put.push(text)
  const remove = [...before.keys()].filter(key => !after.has(key))
  return { put, remove }
}

type EncodedRow = readonly [key: string, text: string]

/**
 * Memoizes row encoding. Catalog rows are immutable and appear in several views.
 * @returns a function that yields the row's key and the JSON of a {@link ViewRow}
 */
function memoizedEncoder<Row extends object>(
  keyOf: (row: Row) => string,
  encode: (row: Row) => Uint8Array,
  revisionsOf: (row: Row) => readonly number[],
): (row: Row) => EncodedRow {
  const cache = new WeakMap<Row, EncodedRow>()
  return row => {
    let encoded = cache.get(row)
    if (encoded === undefined) {
      const key = keyOf(row)
      encoded = [key, JSON.stringify([key, decoder.decode(encode(row)), ...revisionsOf(row)])]
      cache.set(row, encoded)
    }
    return encoded
  }
}

const decoder = new TextDecoder()

const keyOfService = ({ node, id }: Service): string => serviceKey(node, id)
const keyOfCheck = ({ node, id }: Check): string => checkKey(node, id)
const revisionsOf = ({ created, modified }: Node | Service | Check): readonly number[] => [created, modified]
const noRevisions = (): readonly number[] => []

const exact = {
  node: memoizedEncoder<Node>(({ node }) => nodeKey(node), encodeNode, revisionsOf),
  service: memoizedEncoder<Service>(keyOfService, encodeService, revisionsOf),
  check: memoizedEncoder<Check>(keyOfCheck, encodeCheck, revisionsOf),
}

/** Encoders that omit the fields DNS does not need. */
const reduced = {
  node: memoizedEncoder<Node>(({ node }) => nodeKey(node), encodeNode, noRevisions),
  service: memoizedEncoder<Service>(keyOfService, service => encodeService({ ...service, meta: null }), noRevisions),
  check: memoizedEncoder<Check>(
    keyOfCheck,
    ({ node, id, name, status, serviceId, serviceName, serviceTags, type }) =>
      encodeCheck(storedCheckFields.read({ node, id, name, status, serviceId, serviceName, serviceTags, type })),
    noRevisions,
  ),
}

/**
 * Encodes an entry of the `names` view (the service list) as a placeholder instance on the invalid node name ''. From
 * those, the receiving agent's catalog computes the same list.
 */
const namesRow = memoizedEncoder<ReturnType<CatalogReads['services']['names']>[number]>(
  ({ name }) => serviceKey('', name),
  ({ name, tags }) => encodeService(serviceFields.read({ id: name, name, tags: [...tags] })),
  () => [0, 0],
)
