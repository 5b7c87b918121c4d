import t, { type Test } from 'tap'
import { Catalog, createQuery, kvDeleteTree, kvPut, queryFromApi, register } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { MusterError } from '../../src/lib/errors.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { openMemoryStore, type Store } from '../../src/store/index.js'
import { addToken } from '../acl/store/requests.js'
import { recordCommits } from './support.js'

async function open(t: Test, options: Parameters<typeof recordCommits>[2] = {}, store: Store = openMemoryStore()) {
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(() => {
    catalog.close()
    return store.close()
  })
  return { catalog, ...recordCommits(t, catalog, options) }
}

const put = (key: string, value = '') => kvPut({ key, value: Buffer.from(value), flags: 0n })

t.test('no secret is recorded', async t => {
  const secrets = new SecretValues()
  secrets.add('from-a-file')
  const { catalog, entries } = await open(t, { secrets, keyPrefixes: [''] })
  const { secret, accessor } = await addToken(catalog, { description: 'deploy' })
  const id = '70000000-1111-4111-8111-111111111111'
  const outputs = [
    secret,
    'from-a-file',
    'http://user:hunter2@host/',
    '/x?token=hunter2',
    `${'x'.repeat(180)} ${secret}`,
  ]
  const checks = outputs.map((output, at) => ({ id: `c${at}`, name: 'c', status: 'critical', output }))
  const service = (password: string) => ({ name: 'web', meta: { password } })
  await catalog.execute(register({ node: 'n1', address: '10.0.0.1', checks, service: service('a') }), { accessor })
  await catalog.execute(register({ node: 'n1', address: '10.0.0.1', service: service('hunter2') }))
  await catalog.execute(createQuery({ ...queryFromApi({ Name: 'q', Token: secret, Service: { Service: 'web' } }), id }))
  await catalog.execute(put('password', 'hunter2'))
  const all = await entries()
  t.strictSame(new Set(all.map(({ Kind }) => Kind)), new Set(['token', 'node', 'service', 'check', 'query', 'key']))
  t.equal(all.filter(({ Detail }) => Detail?.includes('<hidden>')).length, outputs.length)
  for (const hidden of [secret.slice(0, 13), 'from-a-file', 'hunter2', id]) t.notMatch(JSON.stringify(all), hidden)
  t.match(all[1], { Actor: { AccessorID: accessor, Description: 'deploy' } })
})

t.test('only the start of the first line of an output is recorded', async t => {
  const { catalog, entries } = await open(t)
  const checks = ['\n one\r\ntwo', 'x'.repeat(4000)].map((output, at) => ({ id: `c${at}`, name: 'c', output }))
  await catalog.execute(register({ node: 'n1', address: '10.0.0.1', checks }))
  t.strictSame(
    (await entries()).slice(1).map(({ Detail }) => Detail),
    ['one', `${'x'.repeat(200)}...`],
  )
})

t.test('keys are recorded only under the prefixes of the settings', async t => {
  const { catalog, entries } = await open(t, { keyPrefixes: ['config/'] })
  for (const command of [put('config/a'), put('config/a', '1'), put('configure'), kvDeleteTree('')])
    await catalog.execute(command)
  t.strictSame(
    (await entries()).map(({ Name, Action, Index }) => `${Index} ${Name} ${Action}`),
    ['2 config/a created', '3 config/a updated', '5 config/a deleted'],
  )
})

t.test('the deletion of a tree is recorded if the tree overlaps a prefix', async t => {
  const trees = { 'con': 1, 'config/': 1, 'config/a': 1, 'configure': 0 }
  for (const [tree, count] of Object.entries(trees)) {
    const { catalog, entries } = await open(t, { keyPrefixes: ['config/'] })
    for (const command of [put('config/a/b'), put('configure'), kvDeleteTree(tree)]) await catalog.execute(command)
    t.equal((await entries()).filter(({ Action }) => Action === 'deleted').length, count, tree)
  }
})

t.test('a write that fails is not recorded, and one whose outcome is unknown is marked', async t => {
  const store = openMemoryStore()
  const { catalog, entries } = await open(t, { keyPrefixes: [''] }, store)
  for (const code of ['STORE_FULL', 'STORE_UNCERTAIN']) {
    store.commit = () => Promise.reject(new MusterError(code, code))
    await t.rejects(catalog.execute(put(code)), { code })
  }
  store.commit = () => Promise.resolve({ ok: false, revision: catalog.revision })
  await t.rejects(catalog.execute(put('conflict')), { code: 'CATALOG_CONFLICT' })
  t.strictSame(
    (await entries()).map(({ Name, Uncertain, Index }) => [Name, Uncertain, Index]),
    [['STORE_UNCERTAIN', true, undefined]],
  )
})

t.test('an error in the change log leaves a gap, and does not fail the write', async t => {
  const { catalog, entries } = await open(t, { keyPrefixes: [''] })
  await catalog.execute(put('a'), () => {
    throw new Error('bug')
  })
  t.ok(catalog.kv.get('a'))
  t.match(await entries(), [{ Kind: 'gap', Reason: /a write could not be described/ }])
})

t.test('a write with too many changes is recorded in part, with a gap', async t => {
  const { catalog, recorder, changeLog } = await open(t, { keyPrefixes: [''] })
  const writes = Array.from(
    { length: 20_001 },
    (_, at) => ({ kind: 'put', key: `kv/${at}`, value: Buffer.alloc(0) }) as const,
  )
  recorder.observe(writes, {})?.(catalog.revision)
  t.match(changeLog.problems(), [{ cause: /one write made more than 20000 changes/ }])
})
