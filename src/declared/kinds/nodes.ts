import {
  deleteDeclaredNode,
  exactNode,
  isDeclaredNode,
  putDeclaredNode,
  type CheckData,
  type Topic,
} from '../../catalog/index.js'
import { fileAndLine, type CheckDefinition, type DeclaredObject, type NodeDefinition } from '../../config/index.js'
import { text } from '../../lib/json/lenient.js'
import { sameData } from '../../lib/data/plain-data.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import { digestOf, hashOf } from '../digest.js'
import {
  objectsOf,
  sameItems,
  type Change,
  type DeclaredEntry,
  type DeclaredKind,
  type DeclaredLoad,
  type KindDeps,
} from '../kind.js'

/** Identifies how a check runs. It is stored in place of the definition, which may contain secrets. */
function versionOf(node: string, { id, serviceId, written, kind, followsService }: CheckDefinition): string {
  const located = followsService === true ? [kind] : []
  return hashOf([node.toLowerCase(), id, serviceId, written, ...located])
    .toString(16)
    .slice(0, 32)
}

/** Like an agent's check, it has no definition in the catalog. */
const checkData = (node: string, { id, name, notes, status, serviceId, kind, written }: CheckDefinition): CheckData =>
  checkFields.read({
    node,
    id,
    name,
    notes,
    status,
    serviceId,
    type: kind.type,
    interval: text(written.Interval) || undefined,
    timeout: text(written.Timeout) || undefined,
  })

function prepare({ definition: { name, node, services, checks }, origin }: DeclaredObject<NodeDefinition>) {
  const definitions = new Map(checks.map(check => [versionOf(name, check), check]))
  const data = { node, services, checks: checks.map(check => checkData(name, check)) }
  return { name, data, definitions, origin: { location: fileAndLine(origin), checks: [...definitions.keys()].sort() } }
}

type PreparedNode = ReturnType<typeof prepare>

/** `nodes`. */
export class DeclaredNodes implements DeclaredKind {
  readonly section = 'nodes'
  readonly noun = 'a node'
  readonly resource = 'node'
  readonly #deps: KindDeps
  #entries: readonly DeclaredObject<NodeDefinition>[] = []
  #nodes: readonly PreparedNode[] = []
  #definitions: ReadonlyMap<string, CheckDefinition> = new Map()
  #digest = ''

  constructor(deps: KindDeps) {
    this.#deps = deps
  }

  /**
   * The definitions of the checks in this server's files, by version. Includes the previous definitions that the
   * catalog still referred to when the files changed.
   */
  get definitions(): ReadonlyMap<string, CheckDefinition> {
    return this.#definitions
  }

  update(load: DeclaredLoad): void {
    const entries = objectsOf(load, 'node')
    if (sameItems(entries, this.#entries)) return
    const { origins } = this.#deps.catalog
    const stored = new Set([...origins.ids('node')].flatMap(name => origins.checksOf(name)))
    this.#entries = entries
    this.#nodes = entries.map(prepare)
    this.#definitions = new Map([
      ...[...this.#definitions].filter(([version]) => stored.has(version)),
      ...this.#nodes.flatMap(({ definitions }) => [...definitions]),
    ])
    this.#digest = digestOf(this.entries().map(({ hash }) => hash))
    this.#deps.onChange()
  }

  digest(): string {
    return this.#digest
  }

  entries(): readonly DeclaredEntry[] {
    return this.#nodes.map(({ name, data, origin: { location, checks } }) => ({
      kind: 'node',
      name,
      location,
      hash: hashOf([data, checks]),
    }))
  }

  difference(): readonly (readonly Change[])[] {
    const { catalog } = this.#deps
    const declared = new Set(this.#nodes.map(({ name }) => name.toLowerCase()))
    const deletions = [...catalog.origins.ids('node')].flatMap((name): Change | [] => {
      // An agent may have taken the node over through a server that does not know origins.
      const isOwned = isDeclaredNode(catalog, name)
      if (isOwned && declared.has(name)) return []
      const location = catalog.origins.locationOf('node', name) ?? ''
      return { op: isOwned ? 'delete' : 'record', kind: 'node', name, location, command: deleteDeclaredNode(name) }
    })
    return [[...this.#nodes.flatMap(node => this.#write(node)), ...deletions]]
  }

  topics(): readonly Topic[] {
    const { origins, nodes, services, checks } = this.#deps.catalog
    if (this.#nodes.length === 0) return [origins.topics.all()]
    return [origins.topics.all(), nodes.topics.all(), services.topics.all(), checks.topics.inState('any')]
  }

  #write({ name, data, origin }: PreparedNode): Change | [] {
    const { catalog, clock } = this.#deps
    const since = clock.now()
    const command = putDeclaredNode({ ...data, checks: data.checks.map(check => ({ ...check, since })) }, origin)
    const change = { kind: 'node', name, id: name.toLowerCase(), location: origin.location, command }
    const plan = command(catalog)
    if ('rejection' in plan || exactNode(catalog, name) === undefined) return { ...change, op: 'create' }
    if (plan.then.length === 0) return []
    const isSame = !plan.result && sameData(catalog.origins.checksOf(name.toLowerCase()), origin.checks)
    return { ...change, op: isSame ? 'record' : 'update' }
  }
}
