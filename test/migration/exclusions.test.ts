import t, { type Test } from 'tap'
import { startMirror } from '../../src/catalog/index.js'
import { master, serveAcl } from '../http/acl/served.js'
import { serve, type Served } from '../http/support/serve.js'
import { commandLine } from '../support/command-line.js'
import { EmptyArray } from '../support/empty.js'
import { until } from '../support/until.js'
import { addMachine, lead, startFakeConsul } from './two-clusters.js'

const valueOf = ({ catalog }: Served, key: string): string | undefined => catalog.kv.get(key)?.value.toString()
const isWritable = async ({ put }: Served, key: string): Promise<boolean> =>
  (await put(`/v1/kv/${key}`, 'ours')).status === 200

async function lock({ put }: Served, key: string): Promise<() => Promise<unknown>> {
  await put('/v1/catalog/register', { Node: 'holder', Address: '192.0.2.1' })
  const { ID } = JSON.parse((await put('/v1/session/create', { Node: 'holder', NodeChecks: [] })).body) as {
    ID: string
  }
  const { body } = await put(`/v1/kv/${key}?acquire=${ID}`, 'held')
  if (body !== 'true') throw new Error(body)
  return () => put(`/v1/session/destroy/${ID}`)
}

async function open(t: Test) {
  const consul = await startFakeConsul(t)
  const muster = await serve(t)
  for (const name of ['s1', 's2']) await addMachine(muster, name, true)
  for (const key of ['pg/config', 'pg/old', 'pgx', 'app/flag']) await consul.put(`/v1/kv/${key}`, 'theirs')
  const leader = await lead(t, consul, muster, { export: false })
  await until('the keys are mirrored', () => valueOf(muster, 'pgx') === 'theirs')
  /** Waits for a round of the mirror that starts after now. */
  const settle = async (): Promise<void> => {
    const value = String(consul.catalog.revision)
    await consul.put('/v1/kv/app/flag', value)
    await until('the mirror is current', () => valueOf(muster, 'app/flag') === value)
  }
  return { consul, muster, leader, settle }
}

void t.test('a prefix leaves a running mirror with its last keys, but not while Consul has a lock in it', async t => {
  const { consul, muster, leader, settle } = await open(t)
  const release = await lock(consul, 'pg/leader')
  leader.reload({ kvExclude: ['pg/'] })
  await leader.reports(/^mirror-exclusion: a prefix stays mirrored while Consul has 1 lock in it/)
  t.equal(await isWritable(muster, 'pg/new'), false)

  consul.reject = path => (path.startsWith('/v1/kv/?') ? [500, 'the mirror lags'] : undefined)
  await consul.put('/v1/kv/wake', '')
  await leader.reports(/the mirror lags/)
  await consul.put('/v1/kv/pg/config', 'last')
  await release()
  await until('the prefix is writable', () => isWritable(muster, 'pg/new'))
  t.equal(valueOf(muster, 'pg/config'), 'last')
  consul.reject = () => undefined

  await consul.put('/v1/kv/pg/config', 'too late')
  await consul.get('/v1/kv/pg/old', { method: 'DELETE' })
  await settle()
  t.strictSame([valueOf(muster, 'pg/config'), valueOf(muster, 'pg/old')], ['last', 'theirs'])
  t.strictSame([await isWritable(muster, 'pgx'), await isWritable(muster, 'app/flag')], [false, false])
  await muster.put('/v1/catalog/register', { Node: 'own', Address: '192.0.2.2' })
  const session = JSON.parse((await muster.put('/v1/session/create', { Node: 'own', NodeChecks: [] })).body) as {
    ID: string
  }
  t.equal((await muster.put(`/v1/kv/pg/leader?acquire=${session.ID}`, 'ours')).body, 'true')

  const imported = await commandLine(['import', `-from=${consul.address}`, `-http-addr=127.0.0.1:${muster.port}`])
  t.match(imported.err, '2 keys (pg/config, pg/leader): under mirror.kv_exclude')
  t.equal(valueOf(muster, 'pg/config'), 'last')
  t.equal((await muster.get('/v1/kv/pg?recurse', { method: 'DELETE' })).status, 409, 'it includes pgx')
  t.equal((await muster.get('/v1/kv/pg/?recurse', { method: 'DELETE' })).status, 200)
  await until('no problem is left', () => leader.problems().length === 0)
})

void t.test('a leader with old files leaves an excluded prefix alone, and an edit mirrors it again', async t => {
  const { consul, muster, leader, settle } = await open(t)
  leader.reload({ kvExclude: ['pg/'] })
  await until('the prefix is writable', () => isWritable(muster, 'pg/config'))
  leader.stop()
  const next = await lead(t, consul, muster, { export: false })
  await next.reports(/^mirror-exclusion: the leader's files lack 1 of the excluded prefixes/)
  await settle()
  t.equal(valueOf(muster, 'pg/config'), 'ours')
  next.reload({ kvExclude: ['pg/'] })
  next.reload({ kvExclude: [] })
  await until('the key is mirrored again', () => valueOf(muster, 'pg/config') === 'theirs')
  t.strictSame([await isWritable(muster, 'pg/config'), next.problems()], [false, []])
})

void t.test('a key that Consul rejects in a transaction does not stop the deletion of others', async t => {
  const { consul, muster } = await open(t)
  consul.reject = (_, body) => (body.includes('pg/old') ? [400, 'Invalid key in transaction'] : undefined)
  await consul.get('/v1/kv/pg/?recurse', { method: 'DELETE' })
  await until('the other key is deleted', () => valueOf(muster, 'pg/config') === undefined)
  t.equal(valueOf(muster, 'pg/old'), 'theirs')
})

void t.test('an excluded prefix is shown only to a token that can read it', async t => {
  const { catalog, call } = await serveAcl(t)
  await catalog.execute(startMirror({ address: 'http://192.0.2.1:8500', prefixes: [''], excluded: ['pg/'] }))
  const shownTo = async (token: string) =>
    JSON.parse((await call('GET', '/v1/operator/mirror', undefined, token)).body) as object
  t.hasStrict(await shownTo(master), { Excluded: ['pg/'] })
  t.match(await shownTo(''), { Excluded: EmptyArray })
})
