import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { fileKind } from '../../../src/agent/sources/files/kind.js'
import type { EntryOrigin } from '../../../src/agent/sources/source.js'
import { deleteToken } from '../../../src/acl/store/index.js'
import { pushNode, type Catalog } from '../../../src/catalog/index.js'
import { addPolicy, addToken, byName, run } from '../../acl/store/requests.js'
import { check, putWithChecks, service } from '../definitions.js'
import { own, servers, syncing } from '../syncing.js'
import { EmptyArray } from '../../support/empty.js'

const api: EntryOrigin = apiOrigin
const file: EntryOrigin = { source: fileKind, at: { file: 'conf/web.json', line: 4, column: 3 } }

/** Creates a token with these rules, and returns its accessor and secret. */
async function tokenWith(catalog: Catalog, rules: string) {
  const name = `p-${randomUUID()}`
  await addPolicy(catalog, name, rules)
  return addToken(catalog, { policies: [byName(name)] })
}

const ofAgent = 'node "n1" { policy = "write" } service_prefix "" { policy = "read" }'
const writes = (name: string): string => `service "${name}" { policy = "write" }`

/** Adds the node to the catalog, as joining the cluster would. */
const present = (catalog: Catalog) =>
  pushNode(catalog, { node: own, put: { services: [], checks: [] }, remove: { services: [], checks: [] } })

const loggedDenials = ({ log }: Awaited<ReturnType<typeof syncing>>) =>
  log.lines
    .splice(0)
    .filter(({ message }) => message === 'sync of local entries was denied by ACLs')
    .map(({ fields }) => fields)

for (const [where, remote] of [
  ['on a server', false],
  ['on a client agent', true],
] as const) {
  void t.test(`${where}: services and checks are synced to the catalog in one batch per ACL token`, async t => {
    const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
    const tried = await syncing(t, { tokens, remote })
    const { catalog, local, sync, sent } = tried
    await present(catalog)
    const agent = await tokenWith(catalog, ofAgent)
    const files = await tokenWith(catalog, writes('filed'))
    const web = await tokenWith(catalog, writes('web'))
    const monitor = await tokenWith(catalog, writes('web'))
    Object.assign(tokens, { agent: agent.secret, configFileServiceRegistration: files.secret })
    putWithChecks(local, service('filed', { checks: [check('filed-up')] }), file)
    putWithChecks(local, service('web', { token: web.secret, checks: [check('web-up')] }), file)
    local.putCheck(check('web-seen', { serviceId: 'web', token: monitor.secret }), api)
    local.putCheck(check('disk'), file)
    await sync.start()
    t.strictSame(sent(), [
      { token: agent.secret, entries: 'disk' },
      { token: files.secret, entries: 'filed filed-up' },
      { token: web.secret, entries: 'web web-up web-seen' },
    ])
    local.setStatus('web-seen', 'passing', '')
    await sync.pushed()
    t.strictSame(sent(), [{ token: monitor.secret, entries: 'web-seen' }])
    t.strictSame(loggedDenials(tried), [])
    t.equal(catalog.checks.ofNode('n1').length, 4)

    local.removeService('web')
    local.removeService('filed')
    await sync.pushed()
    t.strictSame(sent(), [{ token: agent.secret, entries: '-web -filed' }], 'removals use the token of the agent')
    t.strictSame(loggedDenials(tried), [])
    t.strictSame(catalog.services.ofNode('n1'), [])
  })

  void t.test(
    `${where}: if ACLs deny a service's sync, that is logged once, others still sync, and it syncs once allowed`,
    async t => {
      const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
      const tried = await syncing(t, { tokens, remote })
      const { catalog, clock, local, sync, metrics } = tried
      await present(catalog)
      const web = await tokenWith(catalog, writes('web'))
      for (const id of ['web', 'db', 'cache']) putWithChecks(local, service(id, { token: web.secret }), api)
      putWithChecks(local, service('filed'), file)
      await sync.start()
      const names = () => [...catalog.services.ofNode('n1')].map(({ id }) => id).sort()
      t.strictSame(names(), ['web'], 'only the permitted service is synced')
      const lacks = (name: string) => `lacks service:write on "${name}"; add ${writes(name)} to one of its policies`
      t.strictSame(loggedDenials(tried), [
        { entries: ['service db'], reason: `token ${web.accessor} ${lacks('db')}` },
        { entries: ['service cache'], reason: `token ${web.accessor} ${lacks('cache')}` },
        {
          entries: ['service filed'],
          reason: `a request without a token lacks service:write on "filed"; use a token that has ${writes('filed')} in a policy`,
        },
      ])
      t.equal(metrics.now('sync.refused'), 3)

      await clock.advance(120_000)
      await sync.pushed()
      t.strictSame(tried.log.messages('warn'), [], 'no repeated denial, and no correction of unreadable entries')

      tokens.default = tokens.configFileServiceRegistration = (await tokenWith(catalog, writes('filed'))).secret
      sync.syncFullNow()
      await sync.pushed()
      t.strictSame(names(), ['filed', 'web'], 'a new agent token takes effect immediately')
      t.strictSame(tried.log.messages('info'), ['synced local entries that were previously denied'])
      t.strictSame(tried.log.messages('warn'), [], 'the late sync is not logged as a correction')
      t.equal(metrics.now('sync.refused'), 2)

      await run(catalog, deleteToken(web.accessor, randomUUID()))
      putWithChecks(local, service('web', { token: web.secret, port: 81 }), api)
      await sync.pushed()
      t.match(loggedDenials(tried), [
        { entries: ['service web'], reason: 'the token that it was registered with was deleted or has expired' },
      ])
      t.notMatch(JSON.stringify(tried.log.lines), web.secret)
    },
  )

  void t.test(`${where}: without node:write, anti-entropy cannot create, change or take over a node`, async t => {
    const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
    const tried = await syncing(t, { tokens, remote })
    const { catalog, local, sync, node } = tried
    const web = await tokenWith(catalog, writes('web'))
    putWithChecks(local, service('web', { token: web.secret }), api)
    await sync.start()
    t.match(loggedDenials(tried), [{ entries: ['node n1'] }, { entries: ['service web'] }])
    t.equal(catalog.nodes.find('n1'), undefined)

    const theirs = { ...own, id: '11111111-2222-3333-4444-555555555555' }
    await pushNode(catalog, { node: theirs, put: { services: [], checks: [] }, remove: { services: [], checks: [] } })
    sync.syncFullNow()
    await sync.pushed()
    t.strictSame(catalog.services.ofNode('n1'), [], 'a node of the same name and another id is not ours')

    node.data = { ...theirs, meta: { rack: '7' } }
    sync.syncFullNow()
    await sync.pushed()
    t.strictSame(
      catalog.services.ofNode('n1').map(({ id }) => id),
      ['web'],
    )
    t.strictSame(catalog.nodes.find('n1')?.meta, own.meta, 'the node entry is unchanged')
  })
}

void t.test("anti-entropy restores a server's built-in consul service without service:write permission", async t => {
  const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
  const tried = await syncing(t, { tokens })
  const { catalog, sync } = tried
  tokens.agent = (await tokenWith(catalog, ofAgent)).secret
  const foreign = { ...service('consul', { port: 7 }), node: 'n1' }
  await pushNode(catalog, { node: own, put: { services: [foreign], checks: [] }, remove: { services: [], checks: [] } })
  await sync.start()
  t.match(catalog.services.get('n1', 'consul'), { ...servers, tags: EmptyArray })
  t.strictSame(loggedDenials(tried), [])
})

for (const remote of [false, true]) {
  const where = remote ? 'on a client agent' : 'on a server'

  /** The service `web` with a passing check, registered with a token of its own. */
  const withWeb = async (t: Test, agentRules: string) => {
    const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
    const tried = await syncing(t, { tokens, remote })
    const { catalog, local, sync } = tried
    await present(catalog)
    tokens.agent = (await tokenWith(catalog, agentRules)).secret
    const web = await tokenWith(catalog, writes('web'))
    const register = (port: number): void => {
      putWithChecks(local, service('web', { token: web.secret, port, checks: [check('up')] }), api)
    }
    register(80)
    local.setStatus('up', 'passing', '')
    await sync.start()
    const report = async (status: 'passing' | 'critical'): Promise<string | undefined> => {
      local.setStatus('up', status, '')
      await sync.pushed()
      return catalog.checks.get('n1', 'up')?.status
    }
    const revoke = () => run(catalog, deleteToken(web.accessor, randomUUID()))
    return { ...tried, register, report, revoke }
  }

  void t.test(`${where}: a service's health and removal still sync after its token is deleted`, async t => {
    const { catalog, local, sync, register, report, revoke } = await withWeb(t, ofAgent)
    await revoke()
    t.equal(await report('critical'), 'critical')
    t.equal(await report('passing'), 'passing')
    t.strictSame(sync.denials('dc1'), [])

    register(81)
    t.equal(await report('critical'), 'critical')
    t.equal(await report('passing'), 'critical', 'the check does not pass while the catalog has the old port')
    t.equal(catalog.services.get('n1', 'web')?.port, 80, 'the token of the agent cannot change the service')
    t.strictSame(sync.denials('dc1')[0], {
      tokenKeys: [],
      kind: 'service',
      id: 'web',
      service: 'web',
      origin: api,
      permission: 'service:write on "web"',
      reason: 'the token that it was registered with was deleted or has expired',
      fix: 'muster acl token create -service-identity web  # then register again with it',
    })

    local.removeService('web')
    await sync.pushed()
    t.strictSame(catalog.services.ofNode('n1'), [])
    t.strictSame(sync.denials('dc1'), [])
  })

  void t.test(`${where}: without node:write, a service is deregistered with the service's own token`, async t => {
    const { catalog, local, sync } = await withWeb(t, '')
    local.removeService('web')
    await sync.pushed()
    t.strictSame(catalog.services.ofNode('n1'), [])
  })

  void t.test(`${where}: a check status that ACLs deny counts as a sync denial until it changes back`, async t => {
    const { sync, report, revoke } = await withWeb(t, 'node "n1" { policy = "read" } service "web" { policy = "read" }')
    await revoke()
    t.equal(await report('critical'), 'passing')
    t.match(sync.denials('dc1'), [{ kind: 'check', id: 'up', service: 'web' }])
    await report('passing')
    await sync.retryDenied()
    t.strictSame(sync.denials('dc1'), [])
  })
}
