import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { deregister } from '../../../src/catalog/index.js'
import type { ServiceDefinition } from '../../../src/config/index.js'
import { addPolicy, addToken, byName } from '../../acl/store/requests.js'
import fc from '../../support/fast-check.js'
import { check, putWithChecks, service } from '../definitions.js'
import { syncing } from '../syncing.js'

const nodeWrite = 'node "n1" { policy = "write" }'
const rules = {
  all: `${nodeWrite} service_prefix "" { policy = "write" }`,
  node: `${nodeWrite} service_prefix "" { policy = "read" }`,
  blind: nodeWrite,
  a: 'service "a" { policy = "write" }',
  b: 'service "b" { policy = "write" }',
}
type TokenName = keyof typeof rules | 'deleted'

/** A started sync with ACLs. `secret` returns the token with the rules of that name. */
async function setup(t: Pick<Test, 'teardown'>, remote = true) {
  const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
  const node = await syncing(t, { tokens, remote })
  const secrets = new Map<string, string>([['deleted', randomUUID()]])
  for (const [name, text] of Object.entries(rules)) {
    await addPolicy(node.catalog, name, text)
    secrets.set(name, (await addToken(node.catalog, { policies: [byName(name)] })).secret)
  }
  const secret = (name: TokenName | ''): string => secrets.get(name) ?? ''
  tokens.agent = secret('node')
  await node.sync.start()
  const put = (token: TokenName, fields: Partial<ServiceDefinition> = {}): Promise<void> => {
    putWithChecks(node.local, service('a', { ...fields, token: secret(token) }), apiOrigin)
    return node.sync.pushed()
  }
  const checksOf = (id: string) => node.catalog.checks.ofInstance('n1', id)
  return { ...node, tokens, secret, put, checksOf, checkIds: () => checksOf('a').map(({ id }) => id) }
}

t.test('a denied edit leaves the registered service with its checks, but a denied rename removes it', async t => {
  const { catalog, sync, log, put, checkIds } = await setup(t)
  await put('a', { port: 1, checks: [check('up')] })
  await put('b', { port: 2 })
  await sync.retryDenied()
  t.strictSame([catalog.services.get('n1', 'a')?.port, checkIds()], [1, ['up']])
  t.strictSame(log.messages('warn'), ['sync of local entries was denied by ACLs'])
  await put('a', { port: 2 })
  t.strictSame([checkIds(), sync.denials('dc1')], [[], []], 'the check is removed once the edit is accepted')
  await put('a', { name: 'b' })
  await sync.retryDenied()
  t.equal(catalog.services.get('n1', 'a'), undefined)
})

t.test('a denied service that is renamed to an allowed name arrives with its maintenance marker', async t => {
  const { local, sync, put, checksOf } = await setup(t)
  await put('b')
  local.mark('a', '')
  await sync.pushed()
  await put('b', { name: 'b' })
  t.match(checksOf('a'), [{ type: 'maintenance', serviceName: 'b' }])
})

t.test('an edit of a service that the catalog has lost restores its checks too', async t => {
  const { catalog, local, put, checksOf, checkIds } = await setup(t)
  await put('a')
  local.putCheck(check('up', { serviceId: 'a' }), apiOrigin)
  await put('a')
  for (const edit of [{ port: 1 }, { tags: ['first'] }]) {
    await catalog.execute(deregister({ node: 'n1', serviceId: 'a' }))
    await put('a', edit)
    t.strictSame(checkIds(), ['up'])
  }
  await put('a', { tags: ['second'] })
  t.strictSame(checksOf('a')[0]?.serviceTags, ['first'], 'an unchanged check keeps its tags, as in Consul')
})

t.test('a server denies a service if it denies one of its checks in the same request', async t => {
  const { catalog, node, target, secret, put, checksOf } = await setup(t)
  await put('a', { checks: [check('up')] })
  const checks = checksOf('a').map(one => ({ ...one, serviceId: 'b' }))
  const entries = { put: { services: [{ ...service('b'), node: 'n1' }], checks }, remove: { services: [], checks: [] } }
  t.match(await target.write({ node: node.data, ...entries }, secret('b')), [{ id: 'up' }, { id: 'b' }])
  t.equal(catalog.services.get('n1', 'b'), undefined)
})

const anyToken = fc.constantFrom<TokenName>('all', 'node', 'a', 'b', 'deleted')
const anyStatus = fc.constantFrom('critical' as const, 'warning' as const, 'passing' as const)
const anyCheck = fc.record({
  id: fc.constantFrom('x', 'y', 'z'),
  serviceId: fc.constantFrom('a', 'a', 'b', 'b', ''),
  token: fc.oneof(fc.constant('' as const), anyToken),
  status: anyStatus,
})
const anyEdit = fc.record({
  services: fc.uniqueArray(fc.record({ id: fc.constantFrom('a', 'b'), token: anyToken }), { selector: ({ id }) => id }),
  checks: fc.uniqueArray(anyCheck, { selector: ({ id }) => id }),
  agent: fc.constantFrom<TokenName>('all', 'node', 'blind', 'a'),
  laterStatus: anyStatus,
  /** The write whose response is lost. */
  failsAt: fc.nat(12),
  retries: fc.boolean(),
})
type Edit = typeof anyEdit extends fc.Arbitrary<infer Value> ? Value : never
type Setup = Awaited<ReturnType<typeof setup>>

/** Replaces the local state. The port identifies the edit that an instance in the catalog comes from. */
function apply({ local, tokens, secret }: Setup, { agent, services, checks }: Edit, port: number): void {
  tokens.agent = secret(agent)
  for (const id of [...local.services().keys()]) local.removeService(id)
  for (const id of [...local.checks().keys()]) local.removeCheck(id)
  for (const { id, token } of services) putWithChecks(local, service(id, { port, token: secret(token) }), apiOrigin)
  for (const one of checks)
    if (one.serviceId === '' || local.services().has(one.serviceId))
      local.putCheck(check(one.id, { ...one, token: secret(one.token) }), apiOrigin)
}

/** Returns the violations that the catalog had after any write. */
async function violationsOf(node: Setup, edits: readonly Edit[]): Promise<readonly string[]> {
  const { catalog, local, sync, target, checksOf } = node
  const violations: string[] = []
  const wasCritical = new Map<string, boolean>()
  let writesLeft = 0
  const write = target.write.bind(target)
  target.write = async (...request) => {
    const denied = await write(...request)
    for (const { id, port } of catalog.services.ofNode('n1')) {
      const name = `${id}:${port}`
      for (const one of edits[port]?.checks ?? [])
        if (one.serviceId === id && catalog.checks.get('n1', one.id)?.serviceId !== id)
          violations.push(`${name} lacks ${one.id}`)
      const isCritical = checksOf(id).some(({ status }) => status === 'critical')
      if (local.registered(id)?.port !== port && wasCritical.get(name) === true && !isCritical)
        violations.push(`${name} is revived`)
      wasCritical.set(name, isCritical)
    }
    if (writesLeft-- === 0) throw new Error('connection lost')
    return denied
  }
  const settle = async (): Promise<void> => {
    await sync.pushed()
    // A full sync follows the first success after a failure.
    await sync.pushed()
  }
  for (const [port, edit] of edits.entries()) {
    writesLeft = edit.failsAt
    apply(node, edit, port)
    await settle()
    local.setStatus('x', edit.laterStatus, '')
    await settle()
    if (edit.retries) sync.syncFullNow()
    await settle()
  }
  const owners = (checks: Iterable<{ id: string; serviceId: string }>) =>
    [...checks]
      .map(one => one.id + one.serviceId)
      .sort()
      .join()
  if (owners(local.checks().values()) !== owners(catalog.checks.ofNode('n1')) || sync.denials('dc1').length > 0)
    violations.push('not synced in the end')
  return violations
}

const allowed = (edit: Edit): Edit => ({
  ...edit,
  agent: 'node',
  failsAt: -1,
  retries: true,
  services: edit.services.map(({ id }) => ({ id, token: id })),
})

t.test('whatever is denied or fails, no instance loses a check and no outdated instance becomes healthy', async () => {
  await fc.assert(
    fc.asyncProperty(
      anyEdit,
      fc.array(anyEdit, { maxLength: 5 }),
      anyEdit,
      fc.boolean(),
      async (first, edits, last, remote) => {
        const cleanups: (() => unknown)[] = []
        const node = await setup({ teardown: run => void cleanups.push(run) }, remote)
        const violations = await violationsOf(node, [allowed(first), ...edits, allowed(last)])
        for (const run of cleanups) await run()
        if (violations.length > 0) throw new Error(violations.join('; '))
      },
    ),
    { numRuns: 150 },
  )
})
