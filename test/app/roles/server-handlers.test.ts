import t from 'tap'
import { hubOptionsOf, queriesFor, registerHandlers } from '../../../src/app/roles/server-handlers.js'
import { createQuery, register } from '../../../src/catalog/index.js'
import { queryData, queryId } from '../../catalog/queries/samples.js'
import { openCatalog, serviceData } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'

const callerOf = (secret: string) =>
  secret === 'reader' ? callerAllowed('node:read:*', 'service:read:*') : callerAllowed()
const permissions = { of: async (secret: string) => callerOf(secret), ofSync: callerOf } as never

void t.test('a server signs certificates only with auto_encrypt.allow_tls', async t => {
  const { catalog } = await openCatalog(t)
  const methodsWith = (allowTls: boolean): readonly unknown[] => {
    const methods: unknown[] = []
    const server = new Proxy({}, { get: () => (method: unknown) => methods.push(method) })
    const settings = settingsWith({ autoEncrypt: { ...settingsWith().autoEncrypt, allowTls } })
    const deps = { settings, rpc: { server }, identities: { raft: {} }, clock: new FakeClock(), denials: {} }
    registerHandlers(deps as never, { catalog } as never)
    return methods
  }
  t.match(JSON.stringify(methodsWith(true)), /certificate/i)
  t.notMatch(JSON.stringify(methodsWith(false)), /certificate/i)
})

void t.test("a server filters views and prepared queries by the caller's token", async t => {
  const { catalog } = await openCatalog(t)
  t.equal((await hubOptionsOf(catalog, permissions).callerOf?.('other'))?.authorizer.allows('node', 'read', 'a'), false)
  await catalog.execute(register({ node: 'a', address: '192.0.2.1', service: serviceData({ id: 'web', node: 'a' }) }))
  await catalog.execute(createQuery(queryData({ id: queryId(1), name: 'q', service: { service: 'web' } })))
  const queries = queriesFor(
    { settings: settingsWith(), random: () => 0 } as never,
    catalog,
    { nearest: () => [] } as never,
    permissions,
  )
  const countFor = async (token: string) =>
    (await queries('a', () => token).resolve('q', { address: '', subnet: undefined }))?.instances.length
  t.strictSame([await countFor('reader'), await countFor('other')], [1, 0])
})
