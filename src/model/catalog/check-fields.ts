import { FieldTable, type FieldsOf } from './field-table.js'

/**
 * A check without its revisions. An empty `serviceId` makes it a node check. `status` is passing, warning or critical
 * for agent checks, but external registrations may use any string. `definition` is stored and returned as given
 * (CamelCase keys), or `{}`. `interval` and `timeout` are as registered (`10s`), if set. `since` is the last status
 * change in Unix milliseconds; it is missing if the writer gave none and in records from older versions.
 */
export interface CheckData {
  readonly node: string
  readonly id: string
  readonly name: string
  readonly status: string
  readonly notes: string
  readonly output: string
  readonly serviceId: string
  readonly type: string
  readonly definition: Readonly<Record<string, unknown>>
  readonly interval?: string
  readonly timeout?: string
  readonly since?: number
}

/** As in Consul, the service name and tags are those at the time of the check's last write. */
export interface StoredCheck extends CheckData {
  readonly serviceName: string
  readonly serviceTags: readonly string[]
}

const stored: FieldsOf<StoredCheck> = {
  node: { api: 'Node', shape: 'string', default: '', alwaysStored: true },
  id: { api: 'CheckID', shape: 'string', default: '', alwaysStored: true },
  name: { api: 'Name', shape: 'string', default: '', alwaysStored: true },
  status: { api: 'Status', shape: 'string', default: '', alwaysStored: true },
  notes: { api: 'Notes', shape: 'string', default: '' },
  output: { api: 'Output', shape: 'string', default: '' },
  serviceId: { api: 'ServiceID', shape: 'string', default: '' },
  serviceName: { api: 'ServiceName', shape: 'string', default: '' },
  serviceTags: { api: 'ServiceTags', shape: 'strings', default: [] },
  type: { api: 'Type', shape: 'string', default: '' },
  definition: { api: 'Definition', shape: 'object', default: {}, alwaysStored: true, unselectable: true },
  interval: { api: 'Interval', shape: 'string' },
  timeout: { api: 'Timeout', shape: 'string' },
  since: { shape: 'number' },
}

export const storedCheckFields = new FieldTable<StoredCheck>(stored)

const { serviceName: _serviceName, serviceTags: _serviceTags, ...written } = stored

/** The fields that a writer specifies. */
export const checkFields = new FieldTable<CheckData>(written)
