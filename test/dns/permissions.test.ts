import t from 'tap'
import { DnsPermissions, queryResultFilter } from '../../src/dns/permissions.js'
import { MusterError } from '../../src/lib/errors.js'
import type { Caller } from '../../src/model/acl/access.js'
import { aclNotFound } from '../../src/catalog/index.js'
import { callerAllowed } from '../support/caller.js'
import { openCatalog, startDns } from './support/fixture.js'

function setup() {
  const token: { state: Caller | Error } = { state: callerAllowed('service:read:web') }
  const denied: string[] = []
  const of = (): Caller => {
    if (token.state instanceof Error) throw token.state
    return token.state
  }
  const access = new DnsPermissions({
    permissions: { of },
    token: () => '',
    onDenied: (_, ...entry) => denied.push(entry.join(' ')),
  })
  return { token, denied, access }
}

t.test('the DNS permission check reports each denied node and service to its onDenied callback', async t => {
  const { access, denied } = setup()
  t.strictSame([access.service('web'), access.service('db'), access.node('web')], [true, false, false])
  t.strictSame(denied, ['service db', 'node web'])
})

t.test('cached DNS answers are invalidated whenever the ACL token used for DNS changes or disappears', async t => {
  const { access, token } = setup()
  for (const [state, isTokenInvalid, isTokenUnresolved] of [
    [callerAllowed(), false, false],
    [new MusterError('NOT_READY', 'starting'), false, false],
    [aclNotFound(), true, false],
    [{ ...callerAllowed(), unresolved: true }, false, true],
  ] as const) {
    const before = access.epoch
    t.equal(access.epoch, before)
    token.state = state
    t.not(access.epoch, before)
    t.strictSame([access.isTokenInvalid, access.isTokenUnresolved], [isTokenInvalid, isTokenUnresolved])
    if (state instanceof Error) t.throws(() => access.service('web'), { code: 'ACL_NOT_FOUND' })
  }
})

const entries = [{ node: 'n1.rack', address: '10.0.0.1', service: { name: 'web', address: '10.0.0.2' } }]
const readsNode = 'node:read:n1.rack'
const readsService = 'service:read:web'

t.test('no DNS answer, cached or not, reveals a node or a service that the token can no longer read', async t => {
  const { access, token } = setup()
  const dns = await startDns(t, { entries, access })
  const questions = {
    service: { name: 'web.service.consul' },
    node: { name: 'n1.rack.node.consul' },
    domain: { name: 'rack.node.consul' },
    nodeAddress: { name: '1.0.0.10.in-addr.arpa', type: 'PTR' },
    serviceAddress: { name: '2.0.0.10.in-addr.arpa', type: 'PTR' },
  } as const
  const foundWith = async (...permissions: readonly string[]): Promise<readonly string[]> => {
    token.state = callerAllowed(...permissions)
    const found: string[] = []
    // Repeated, so that the answers are cached.
    for (const [name, question] of Object.entries(questions)) {
      for (let i = 0; i < 2; i++) await dns.query(question)
      if ((await dns.query(question)).rcode === 'NOERROR') found.push(name)
    }
    return found
  }
  t.strictSame(await foundWith(readsNode, readsService), Object.keys(questions))
  t.strictSame(await foundWith(readsNode), ['node', 'domain', 'nodeAddress'])
  t.strictSame(await foundWith(readsService), [])
})

t.test('a client agent without servers answers with its own node only if the token can read it', async t => {
  const { access, token } = setup()
  const local = await openCatalog(t, entries)
  const unavailable = () => Promise.resolve(false)
  const dns = await startDns(t, {
    access,
    views: { partial: () => true, ready: unavailable, age: () => 0, barrier: unavailable },
    fallback: {
      isCutOff: true,
      instances: () => [],
      node: name => local.nodes.find(name),
      isOwn: () => true,
      corrected: own => own,
    },
  })
  t.strictSame((await dns.query('n1.rack.node.consul')).answers, [])
  token.state = callerAllowed(readsNode)
  t.equal((await dns.query('n1.rack.node.consul')).answers.length, 1)
})

t.test(
  "a prepared query returns the instances whose node and service its token, or else the caller's, can read",
  async t => {
    const instances = (await openCatalog(t, entries)).health.instances('web')
    const both = `${readsNode} ${readsService}`
    const permissions = { of: (token: string) => callerAllowed(...token.split(' ')) }
    const isVisible = (token: string, caller: string): boolean =>
      instances.some(one => queryResultFilter(permissions, () => caller)({ token }, one))
    t.strictSame([isVisible('', both), isVisible(both, readsNode)], [true, true])
    t.strictSame([isVisible('', readsNode), isVisible(readsService, both)], [false, false])
  },
)
