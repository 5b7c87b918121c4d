import { readStoredRules, type DefaultPolicy } from '../policy/index.js'
import { Catalog, type CatalogCommand, type SavedEntry } from '../catalog/index.js'
import { closeBootstrap, initializeAcls } from '../acl/store/index.js'
import { anonymousAccessor } from '../model/acl/access.js'
import type { Clock } from '../lib/async/clock.js'
import { MusterError, errorMessage } from '../lib/errors.js'
import { text } from '../lib/json/lenient.js'
import { grouped } from '../lib/data/grouped.js'
import { serfHealthCheckId } from '../model/catalog/health.js'
import { yieldIfDue } from '../lib/async/in-slices.js'
import { isObject, type Fields } from '../lib/data/plain-data.js'
import { consulType, readConsulRecord, type ConsulRecord } from '../backup/index.js'
import { openMemoryStore } from '../store/index.js'
import { recordImporters, skippedTypes, type RecordImporter, type ImportContext } from './consul-importers.js'
import type { CopiedObject } from './protection.js'
import { findExposedInSnapshot } from './snapshot-exposure.js'
import { SkippedRecordList, formatSkipped, shortList, type SkippedRecords } from './skipped-records.js'
import { storedCheckFields } from '../model/catalog/check-fields.js'
import type { FieldTable } from '../model/catalog/field-table.js'
import { nodeFields } from '../model/catalog/node-fields.js'
import { serviceFields } from '../model/catalog/service-fields.js'

/** Fields common to all object types that need no import. */
const common = ['CreateIndex', 'ModifyIndex', 'Hash', 'Namespace', 'Partition', 'PeerName', 'Datacenter', 'Token']

const apiNames = ({ apiFields }: Pick<FieldTable<object>, 'apiFields'>): string =>
  apiFields.map(({ api }) => api).join(' ')

/** Fields that are imported or belong to the service mesh, by record type and path. */
const knownFields: Readonly<Record<string, string>> = {
  'Register': `${apiNames(nodeFields)} NodeMeta SkipNodeUpdate Service Check Checks`,
  'Register.Service': `${apiNames(serviceFields)} Proxy Connect LocallyRegisteredAsSidecar`,
  'Register.Check': `${apiNames(storedCheckFields)} ExposedPort`,
  'KVS': 'Key Value Flags LockIndex Session',
  'Session': 'ID Name Node LockDelay Behavior TTL NodeChecks ServiceChecks Checks',
  'PreparedQuery': 'ID Name Session Template Service DNS',
  'PreparedQuery.Service': 'Service Failover OnlyPassing IgnoreCheckIDs Near Tags NodeMeta ServiceMeta Connect',
  'ACLToken':
    'AccessorID SecretID Description Policies Roles ServiceIdentities NodeIdentities TemplatedPolicies Type Rules Local AuthMethod ExpirationTime ExpirationTTL CreateTime',
  'ACLPolicy': 'ID Name Description Rules Syntax Datacenters',
  'ACLRole': 'ID Name Description Policies ServiceIdentities NodeIdentities TemplatedPolicies',
  'ACLAuthMethod': 'Name Type DisplayName Description MaxTokenTTL TokenLocality Config',
  'ACLBindingRule': 'ID Description AuthMethod Selector BindType BindName BindVars',
}

const knownFieldsByPath = new Map(
  Object.entries(knownFields).map(([path, names]) => [path, new Set([...common, ...names.split(' ')])]),
)

/** Returns the non-empty fields of a record that are not imported because newer Consul versions added them. */
function unknownFields(type: string, fields: Fields): readonly string[] {
  const names = knownFieldsByPath.get(type)
  if (names === undefined) return []
  return Object.entries(fields).flatMap(([name, value]) => {
    if (isEmpty(value)) return []
    if (!names.has(name)) return [name]
    return isObject(value) ? unknownFields(`${type}.${name}`, value).map(inner => `${name}.${inner}`) : []
  })
}

function isEmpty(value: unknown): boolean {
  if (value === null || value === '' || value === 0 || value === false) return true
  return typeof value === 'object' && !Buffer.isBuffer(value) && Object.values(value).every(isEmpty)
}

/** A Consul snapshot converted to catalog entries. */
export interface ConsulEntries {
  readonly entries: readonly SavedEntry[]
  readonly leftOut: readonly SkippedRecords[]
  /** Whether the snapshot has ACL records. It has none if ACLs were disabled. */
  readonly hasAcls: boolean
  /** Nodes that a Consul agent managed. They are removed unless a muster agent takes them over. */
  readonly agentNodes: readonly string[]
  /** What the snapshot's ACLs protect, but the destination would serve without a token. */
  readonly exposed: readonly CopiedObject[]
}

interface RestoreDestination {
  readonly clock: Clock
  /** '' for any. */
  readonly datacenter: string
  /** Omitted if its ACLs are disabled. */
  readonly defaultPolicy?: DefaultPolicy
}

/**
 * Converts the records of a Consul snapshot to catalog entries. Runs each object through its regular write command
 * against an in-memory catalog, so the result is what muster itself would store. Objects that a command rejects are
 * skipped, with the reason.
 * @throws MusterError SNAPSHOT_INVALID for an unreadable record
 */
export async function consulEntries(
  records: readonly ConsulRecord[],
  { clock, datacenter, defaultPolicy }: RestoreDestination,
): Promise<ConsulEntries> {
  const store = openMemoryStore({ clock })
  const catalog = await Catalog.open({ store, clock })
  try {
    const byType = grouped(records, ({ type }) => consulType(type))
    const leftOut = new SkippedRecordList()
    for (const [type, { length }] of byType)
      if (!recordImporters.has(type))
        leftOut.add('record', skippedTypes.get(type) ?? unknownToThisVersion, type, length)
    const context = { now: clock.now(), datacenter, source: sourceOf(byType.get('Register') ?? []) }
    for (const [type, importer] of recordImporters)
      await importRecords({ type, importer, records: byType.get(type) ?? [], context, catalog, leftOut })
    const hasAcls = aclTypes.some(type => byType.has(type))
    if (hasAcls) await completeAcls(catalog, byType, context.now)
    const agentNodes = [...catalog.nodes.all()]
      .map(({ node }) => node)
      .filter(node => catalog.checks.get(node, serfHealthCheckId) !== undefined)
    const exposed = hasAcls
      ? await findExposedInSnapshot(catalog, defaultPolicy, {
          datacenter: context.source || datacenter,
          now: context.now,
        })
      : []
    return { entries: (await catalog.save()).entries, leftOut: leftOut.all, hasAcls, agentNodes, exposed }
  } finally {
    catalog.close()
    await store.close()
  }
}

/** Returns notes for the operator who restores the snapshot, one per line. */
export const restoreNotes = ({ leftOut, agentNodes, hasAcls }: ConsulEntries): readonly string[] => [
  ...(hasAcls ? ['the tokens of this datacenter were replaced with those in the Consul snapshot'] : []),
  ...(agentNodes.length === 0
    ? []
    : [
        `${agentNodes.length} ${agentNodes.length === 1 ? 'node' : 'nodes'} of Consul agents (${shortList(agentNodes)}): each is removed within about a minute unless a muster agent has the same name`,
      ]),
  ...leftOut.map(one => `left out: ${formatSkipped(one)}`),
]

const unknownToThisVersion = 'unknown to this version of muster'
const aclTypes = ['ACL', 'ACLToken', 'ACLPolicy', 'ACLRole', 'ACLAuthMethod', 'ACLBindingRule', 'ACLBootstrap']

/** Returns the datacenter of the snapshot's nodes. */
const sourceOf = ([first]: readonly ConsulRecord[]): string =>
  first === undefined ? '' : text(readRecord(first).Datacenter)

function readRecord(record: ConsulRecord): Fields {
  try {
    return readConsulRecord(record)
  } catch (cause) {
    throw new MusterError(
      'SNAPSHOT_INVALID',
      `failed to read snapshot state: a record of type ${consulType(record.type)} cannot be read: ${errorMessage(cause)}`,
      { cause, hint: 'save the snapshot again, or migrate from the running Consul with "muster import"' },
    )
  }
}

interface ImportJob {
  readonly type: string
  readonly importer: RecordImporter
  readonly records: readonly ConsulRecord[]
  readonly context: ImportContext
  readonly catalog: Catalog
  readonly leftOut: SkippedRecordList
}

async function importRecords({ type, importer, records, context, catalog, leftOut }: ImportJob): Promise<void> {
  for (const record of records) {
    await yieldIfDue()
    const fields = readRecord(record)
    const reason = tenancySkipReason(fields) ?? (await tryExecute(catalog, importer.toCommand(fields, context)))
    if (reason !== undefined) {
      leftOut.add(importer.typeName, reason, importer.nameOf(fields))
      continue
    }
    const error = importer.rules && rulesError(text(fields.Rules), importer.rules)
    if (error !== undefined) leftOut.add(`${importer.typeName} rule set`, error, importer.nameOf(fields))
    for (const field of unknownFields(type, fields))
      leftOut.add(`${importer.typeName} field`, unknownToThisVersion, field)
  }
}

/** Such an object is still restored: without its deny rules, its tokens could gain permissions. */
function rulesError(rules: string, language: 'current' | 'legacy'): string | undefined {
  try {
    readStoredRules(rules, language)
    return undefined
  } catch (error) {
    return `${errorMessage(error)}; tokens that use these rules are rejected until you update them`
  }
}

/** Returns a skip reason if the object belongs to a peer, namespace or partition. */
function tenancySkipReason({ Namespace, Partition, PeerName }: Fields): string | undefined {
  if (text(PeerName) !== '') return 'imported by cluster peering, which muster does not support'
  const isOther = [Namespace, Partition].some(name => !['', 'default'].includes(text(name)))
  return isOther ? 'in a namespace or partition, which muster does not have' : undefined
}

/** Executes a command. Returns the reason if it was skipped or rejected. */
async function tryExecute(catalog: Catalog, command: CatalogCommand<unknown> | string): Promise<string | undefined> {
  if (typeof command === 'string') return command
  try {
    await catalog.execute(command)
    return undefined
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    return error.code === 'CATALOG_MISSING_SERVICE' ? 'its service was left out' : error.message
  }
}

/**
 * Creates muster's built-in ACL objects, and disables ACL bootstrap if the datacenter had tokens. Otherwise anyone
 * could bootstrap and take control from the token holders.
 */
async function completeAcls(
  catalog: Catalog,
  byType: ReadonlyMap<string, readonly ConsulRecord[]>,
  now: number,
): Promise<void> {
  await catalog.execute(initializeAcls({ now }))
  const hadTokens =
    byType.has('ACLBootstrap')
    || byType.has('ACL')
    || (byType.get('ACLToken') ?? []).some(record => text(readRecord(record).AccessorID) !== anonymousAccessor)
    || (byType.get('Index') ?? []).some(record => String(readRecord(record).Key) === 'acl-token-bootstrap')
  if (hadTokens) await catalog.execute(closeBootstrap)
}
