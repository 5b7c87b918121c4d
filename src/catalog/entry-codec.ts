import { fieldsOf, objectsOf, type Fields } from '../lib/data/plain-data.js'
import { revision, type StoreEntry } from '../store/index.js'
import { bytes, number, parse } from './fields.js'
import { storedCheckFields, type StoredCheck } from '../model/catalog/check-fields.js'
import type { FieldTable } from '../model/catalog/field-table.js'
import { nodeFields } from '../model/catalog/node-fields.js'
import { serviceFields } from '../model/catalog/service-fields.js'
import type { Check, Instance, Node, NodeData, Revisions, Service, ServiceData } from './types.js'

export const encodeNode = (data: NodeData): Uint8Array => bytes(nodeFields.toStored(data))
export const encodeService = (data: ServiceData): Uint8Array => bytes(serviceFields.toStored(data))
export const encodeCheck = (data: StoredCheck): Uint8Array => bytes(storedCheckFields.toStored(data))

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeNode = (entry: StoreEntry): Node => withRevisions(nodeFields.read(parse(entry)), entry)
/** @throws MusterError CATALOG_UNREADABLE */
export const decodeService = (entry: StoreEntry): Service => withRevisions(serviceFields.read(parse(entry)), entry)
/** @throws MusterError CATALOG_UNREADABLE */
export const decodeCheck = (entry: StoreEntry): Check => withRevisions(storedCheckFields.read(parse(entry)), entry)

/** Decodes instances from another datacenter, with its revisions. Ignores unknown fields. */
export const readInstances = (value: unknown): readonly Instance[] =>
  objectsOf(value).map(({ node, service, checks }) => ({
    node: readRemote(nodeFields, fieldsOf(node)),
    service: readRemote(serviceFields, fieldsOf(service)),
    checks: objectsOf(checks).map(check => readRemote(storedCheckFields, check)),
  }))

const readRemote = <Data extends object>(table: FieldTable<Data>, fields: Fields): Data & Revisions =>
  withRevisions(table.read(fields), {
    created: revision(number(fields.created, 1)),
    modified: revision(number(fields.modified, 1)),
  })

const withRevisions = <Data extends object>(data: Data, { created, modified }: Revisions): Data & Revisions =>
  Object.assign(data, { created, modified })
