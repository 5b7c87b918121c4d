import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import type { Test } from 'tap'
import { Notifier } from '../../src/lib/async/notifier.js'
import { fieldsOf, sameData, type Fields } from '../../src/lib/data/plain-data.js'

interface StoredNode {
  entry: Fields
  ModifyIndex: number
  Services: Fields[]
  Checks: Fields[]
}

/** Consul's tables ignore the case of IDs. */
const except = (rows: readonly Fields[], field: string, id: unknown): Fields[] =>
  rows.filter(row => String(row[field]).toLowerCase() !== String(id).toLowerCase())

/** A stand-in for the catalog of Consul 1.21 without ACLs, with the endpoints that the mirror and the export use. */
export class RecentConsul {
  address = ''
  hasLeader = true
  /** Whether blocking queries time out. */
  honorsWait = false
  readonly nodes = new Map<string, StoredNode>()
  /** Nodes of peered clusters, as they are listed. */
  readonly peered: Fields[] = []
  readonly members: Fields[] = [{ Name: 'old-1', Addr: '10.0.0.1', Status: 1 }]
  /** The path and query of each request, without the version prefix. */
  readonly requests: string[] = []
  /** Runs after a response is computed, and before it is sent. It may return another status. */
  beforeResponse: (request: string) => Promise<unknown> | number | undefined = () => undefined
  keys: readonly Fields[] = []
  keyIndex = 10
  #restores = 0
  #index = 100
  #registrationIndex = 100
  readonly #changed = new Notifier()

  static async start(t: Test): Promise<RecentConsul> {
    const consul = new RecentConsul()
    const server = http.createServer(
      (request, response) => void consul.#respond(request, response).catch(() => response.destroy()),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    t.teardown(() => {
      server.close().closeAllConnections()
    })
    consul.address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    consul.setNode({ Node: 'old-1', Address: '10.0.0.1' })
    consul.setService('old-1', { ID: 'consul', Service: 'consul' })
    return consul
  }

  count(request: string): number {
    return this.requests.filter(one => one === request).length
  }

  setNode(entry: Fields): void {
    const before = this.nodes.get(String(entry.Node))
    if (!sameData(before?.entry, entry))
      this.nodes.set(String(entry.Node), { Services: [], Checks: [], ...before, entry, ModifyIndex: this.#advance() })
  }

  deleteNode(name: unknown): void {
    this.nodes.delete(String(name))
    this.#advance()
  }

  setService(name: unknown, service: Fields): void {
    const node = this.#node(name)
    node.Services = [...except(node.Services, 'ID', service.ID), service]
    this.#advance()
  }

  /** A check gets the tags of its service only when the check is written. */
  setCheck(check: Fields): void {
    const node = this.#node(check.Node)
    const ServiceTags = node.Services.find(({ ID }) => ID === check.ServiceID)?.Tags
    node.Checks = [
      ...except(node.Checks, 'CheckID', check.CheckID),
      { ...check, ServiceTags, ModifyIndex: ++this.#index },
    ]
    this.#changed.notify()
  }

  /** As after a restore of an empty snapshot, the indexes go back, and blocking queries end with their old result. */
  restore(): void {
    for (const name of this.nodes.keys()) if (name !== 'old-1') this.nodes.delete(name)
    this.#index = this.#registrationIndex = 50
    this.keyIndex--
    this.#restores++
    this.#changed.notify()
  }

  #advance(): number {
    this.#changed.notify()
    return (this.#registrationIndex = ++this.#index)
  }

  #node(name: unknown): StoredNode {
    const node = this.nodes.get(String(name))
    if (node === undefined) throw new Error('Missing node registration')
    return node
  }

  async #respond(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const target = request.url?.slice('/v1/'.length) ?? ''
    const [path = '', search] = target.split('?')
    const query = new URLSearchParams(search)
    const body = await text(request)
    this.requests.push(target)
    const index = () =>
      path === 'kv/' ? this.keyIndex : path === 'catalog/services' ? this.#registrationIndex : this.#index
    const run = () =>
      [index(), path === 'txn' ? this.#transact(JSON.parse(body) as Fields[]) : this.#read(path, query)] as const
    const restores = this.#restores
    const timeout = new AbortController()
    if (this.honorsWait)
      setTimeout(
        () => {
          timeout.abort()
        },
        1000 * parseInt(query.get('wait') ?? '0'),
      ).unref()
    let result = run()
    while (Number(query.get('index')) >= result[0] && !timeout.signal.aborted) {
      await this.#changed.next(timeout.signal)
      if (this.#restores !== restores) break
      result = run()
    }
    const [responseIndex, [status, value]] = result
    const headers = {
      'x-consul-index': responseIndex,
      'x-consul-knownleader': String(this.hasLeader || path === 'status/leader'),
      'content-encoding': 'gzip',
    }
    const json = JSON.stringify(value ?? '')
    const replaced = request.headers['accept-encoding'] === 'gzip' ? await this.beforeResponse(target) : 406
    response.writeHead(typeof replaced === 'number' ? replaced : status, headers).end(gzipSync(json))
  }

  #read(path: string, query: URLSearchParams): readonly [number, unknown?] {
    const nodes = [...this.nodes.values()]
    const listed = ({ entry, Services, Checks }: StoredNode): Fields => {
      const version = this.members.some(({ Addr }) => Addr === entry.Address) && { 'consul-version': '1.21.4' }
      return { ...entry, Meta: { ...version, ...fieldsOf(entry.Meta) }, Services, Checks }
    }
    const named = this.nodes.get(path.replace('internal/ui/node/', ''))
    if (named !== undefined) return [200, listed(named)]
    if (path === 'internal/ui/nodes') return [200, query.has('filter') ? [] : [...nodes.map(listed), ...this.peered]]
    if (path === 'catalog/nodes')
      return [
        200,
        nodes
          .filter(({ entry }) => !query.has('node-meta') || 'Meta' in entry)
          .map(({ entry, ModifyIndex }) => ({ ...entry, ModifyIndex })),
      ]
    if (path === 'catalog/services') return [200, {}]
    if (path === 'health/state/any') return [200, nodes.flatMap(({ Checks }) => except(Checks, 'Status', 'passing'))]
    if (path === 'status/leader') return [200, this.hasLeader ? '10.0.0.1:8300' : '']
    if (path === 'kv/') return [200, this.keys]
    if (path === 'agent/members') return [200, this.members]
    return [path.endsWith('authorize') ? 401 : 404]
  }

  #transact(operations: readonly Fields[]): readonly [number, unknown?] {
    if (operations.length > 64 || JSON.stringify(operations).length > 512 * 1024) return [413]
    const parsed = operations.flatMap(operation =>
      Object.entries(operation).map(([kind, value]) => {
        const { Verb, Node, [kind]: row } = fieldsOf(value)
        return { action: `${String(Verb)} ${kind}`, row: fieldsOf(row), node: String(fieldsOf(row).Node ?? Node) }
      }),
    )
    const Errors = parsed.flatMap(({ action, row, node }, OpIndex) => {
      const stored = this.nodes.get(node)
      const exists = action === 'get Node' ? stored !== undefined : stored?.Services.some(({ ID }) => ID === row.ID)
      if (action.startsWith('get')) return exists ? [] : { OpIndex, What: "it doesn't exist" }
      const isStale = action.endsWith('cas Node') && row.ModifyIndex !== (stored?.ModifyIndex ?? 0)
      return isStale ? { OpIndex, What: 'index is stale' } : []
    })
    if (Errors.length > 0) return [409, { Errors }]
    const Results: Fields[] = []
    for (const { action, row, node } of parsed) {
      if (action === 'cas Node') {
        this.setNode({ ...row, ModifyIndex: undefined })
        Results.push({ Node: { ...row, ModifyIndex: this.#node(node).ModifyIndex } })
      } else if (action === 'delete-cas Node') this.deleteNode(node)
      else if (action === 'set Service') this.setService(node, row)
      else if (action === 'set Check') this.setCheck(row)
      else if (action.startsWith('delete')) {
        const stored = this.#node(node)
        stored.Services = except(stored.Services, 'ID', row.ID)
        stored.Checks =
          action === 'delete Check'
            ? except(stored.Checks, 'CheckID', row.CheckID)
            : except(stored.Checks, 'ServiceID', row.ID)
        this.#advance()
      }
    }
    return [200, { Results }]
  }
}
