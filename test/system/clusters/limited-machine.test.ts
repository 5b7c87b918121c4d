import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  instances,
  read,
  startFirstServer,
  tokensOf,
  waitForInstances,
  waitForReason,
} from './enrolling-cluster.js'

const registers = (server: ClusterAgent, service: string): Promise<boolean> =>
  until(`${service} is registered`, async () => (await instances(server, service)).length === 1)

void t.test("a machine retains its join token's limit through the printed fix and new tokens", async t => {
  const { cluster, server } = await startFirstServer(t)
  const machine = await addMachine(cluster, 'web-1', { token: await createJoinToken(server, '-service=web') })
  machine.write('db.json', { service: { name: 'db' } })
  await machine.start()
  await waitForInstances(server, 'web-1')

  const output = await waitForReason(machine, /the join token of this machine has limited it to "web"/)
  const [, fix = ''] = /fix: muster acl token update (.*?) +# on a server.*-service=db too/.exec(output) ?? []
  t.match(await asOperator(server, 'acl token update', ...fix.split(' ')), { code: 0 }, output)
  await asOperator(machine, 'reload')
  await registers(server, 'db')

  const enrolled = await tokensOf(server, 'web-1')
  t.match(await asOperator(machine, 'acl agent-tokens'), { code: 0, out: 'limited as before to db, web' })
  t.match(await asOperator(server, 'acl agent-tokens', '-node=web-1', '-all-services'), {
    code: 1,
    err: 'add -replace',
  })
  const renewed = await tokensOf(server, 'web-1')
  t.strictSame([renewed.length, renewed.filter(id => enrolled.includes(id))], [3, []], 'the previous ones are deleted')
  machine.write('cache.json', { service: { name: 'cache' } })
  await waitForReason(machine, /has limited it to "db", "web"/)

  t.match(await asOperator(machine, 'acl agent-tokens', '-all-services'), { code: 0 })
  await registers(server, 'cache')
})

void t.test('a machine whose token for its files is gone gets no unlimited one unless that is requested', async t => {
  const { cluster, server } = await startFirstServer(t)
  await (await addMachine(cluster, 'web-1', { token: await createJoinToken(server, '-service=web') })).start()
  await waitForInstances(server, 'web-1')
  const tokens = await read<{ AccessorID: string; ServiceIdentities?: unknown[] }[]>(server, '/v1/acl/tokens')
  const limited = tokens.find(({ ServiceIdentities }) => ServiceIdentities?.length === 1)
  t.match(await asOperator(server, 'acl token delete', `-id=${limited?.AccessorID ?? ''}`), { code: 0 })
  t.match(await asOperator(server, 'acl agent-tokens', '-node=web-1'), { code: 1, err: 'add -all-services' })
  t.equal((await tokensOf(server, 'web-1')).length, 2)
  t.match(await asOperator(server, 'acl agent-tokens', '-node=web-1', '-all-services'), { code: 0 })
  t.equal((await tokensOf(server, 'web-1')).length, 3)
})

void t.test('a request for another node has the permissions of its token, and no more', async t => {
  const { cluster, server } = await startFirstServer(t)
  const token = await createJoinToken(server)
  const owner = await addMachine(cluster, 'c1', { token })
  const other = await addMachine(cluster, 'c2', { token })
  await Promise.all([owner.start(), other.start()])
  await waitForInstances(server, 'c1', 'c2')
  const secretFor = async (service: string) => {
    const { out } = await asOperator(server, 'acl token create', `-service-identity=${service}`, '-format=json')
    return JSON.parse(out) as { readonly SecretID: string; readonly AccessorID: string }
  }
  const web = await secretFor('web')
  const db = await secretFor('db')
  for (const agent of [server, other]) {
    const send = (method: string, target: string, secret: string) =>
      agent.api(`/v1/agent/${target}node=c1&token=${secret}`, { method })
    const maintenance = 'service/maintenance/web?enable=false&'
    t.equal((await send('PUT', maintenance, web.SecretID)).status, 200)
    t.equal((await send('GET', 'service/web?', db.SecretID)).status, 200)
    t.equal((await send('GET', 'service/web?', '')).status, 403)
    const denied = await send('PUT', maintenance, db.SecretID)
    t.match([denied.status, denied.headers.get('x-muster-hint')], [403, `token ${db.AccessorID} lacks service:write`])
    t.match(await (await send('PUT', maintenance, 'unknown')).text(), 'ACL not found')
  }
})
