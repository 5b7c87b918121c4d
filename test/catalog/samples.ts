import { systemClock } from '../../src/lib/async/clock.js'
import type { Clock } from '../../src/lib/async/clock.js'
import { Catalog, createSession, register } from '../../src/catalog/index.js'
import type { CatalogCommand, CatalogReads, CheckData, KvData, NodeData, ServiceData } from '../../src/catalog/index.js'
import { errorCode } from '../../src/lib/errors.js'
import { milliseconds, seconds } from '../../src/lib/time/duration.js'
import { openMemoryStore } from '../../src/store/index.js'
import type { Store } from '../../src/store/index.js'

/** Builds a complete entry from defaults and overrides. */
export const nodeData = (overrides: Partial<NodeData> & { readonly node: string }): NodeData => ({
  id: '',
  address: '192.0.2.1',
  taggedAddresses: null,
  meta: null,
  ...overrides,
})

export const serviceData = (overrides: Partial<ServiceData> & { readonly id: string }): ServiceData => ({
  node: 'n1',
  name: overrides.id,
  kind: '',
  tags: [],
  address: '',
  taggedAddresses: null,
  meta: null,
  port: 0,
  socketPath: '',
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
  ...overrides,
})

export const checkData = (overrides: Partial<CheckData> & { readonly id: string }): CheckData => ({
  node: 'n1',
  name: overrides.id,
  status: 'passing',
  notes: '',
  output: '',
  serviceId: '',
  type: '',
  definition: {},
  ...overrides,
})

/** A UUID that starts with eight copies of `digit`. */
export const uuid = (digit: string): string => `${digit.repeat(8)}-0000-4000-8000-000000000000`

/** An empty catalog on an in-memory store, both closed when the test ends. */
export async function openCatalog(
  t: { readonly teardown: (run: () => unknown) => unknown },
  options: { readonly clock?: Clock; readonly tombstones?: number; readonly store?: Store } = {},
): Promise<{ catalog: Catalog; store: Store }> {
  const store = options.store ?? openMemoryStore()
  const { clock = systemClock, tombstones } = options
  const catalog = await Catalog.open({ store, clock, ...(tombstones === undefined ? {} : { tombstones }) })
  t.teardown(async () => {
    catalog.close()
    await store.close()
  })
  return { catalog, store }
}

/** The contents of a catalog without revisions, for comparing whole states. */
export function contents(catalog: CatalogReads): unknown {
  const bare = <T extends object>(value: T): object => ({ ...value, created: undefined, modified: undefined })
  return [...catalog.nodes.all()].map(node => ({
    ...bare(node),
    services: catalog.services.ofNode(node.node).map(bare),
    checks: catalog.checks.ofNode(node.node).map(bare),
  }))
}

/**
 * Executes a command as a server does that has not seen a concurrent write yet: its first plan is from before that
 * write. Resolves to its result, or to the code of its rejection.
 */
export async function raceWith<Result>(
  catalog: Catalog,
  command: CatalogCommand<Result>,
  concurrent: CatalogCommand<unknown>,
): Promise<Result | string | undefined> {
  const stale = [command(catalog)]
  await catalog.execute(concurrent)
  return outcomeOf(catalog, state => stale.pop() ?? command(state))
}

/** Resolves to the result of a command, or to the code of its rejection. */
export const outcomeOf = <Result>(
  catalog: Catalog,
  command: CatalogCommand<Result>,
): Promise<Result | string | undefined> => catalog.execute(command).then(({ result }) => result, errorCode)

export const kvData = (key: string, value = 'x'): KvData => ({ key, flags: 0n, value: Buffer.from(value) })

/** Creates a session on the node n1, which it registers, and returns its ID. */
export async function addSession(catalog: Catalog, id = uuid('5'), behavior = 'release'): Promise<string> {
  const request = { id, node: 'n1', name: '', behavior, ttl: '', lockDelay: milliseconds(0) }
  await catalog.execute(register({ node: 'n1', address: '192.0.2.1' }))
  await catalog.execute(createSession({ ...request, nodeChecks: [], serviceChecks: [], checks: [] }, seconds(10)))
  return id
}
