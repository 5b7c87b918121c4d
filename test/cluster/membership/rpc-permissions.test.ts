import t, { type Test } from 'tap'
import { fireEvent, memberLeft, register } from '../../../src/catalog/index.js'
import { serveEvents } from '../../../src/cluster/events/feeds.js'
import { memberMethods } from '../../../src/cluster/index.js'
import { errorCode } from '../../../src/lib/errors.js'
import { hours } from '../../../src/lib/time/duration.js'
import type { Caller } from '../../../src/model/acl/access.js'
import { callerAllowed, callerBoundTo } from '../../support/caller.js'
import { agentInfo, heartbeatOf, serverInfo, startServer, uuid } from './samples.js'

const web = agentInfo('web', '1')

async function setup(t: Test) {
  const server = await startServer(t, serverInfo('s1', 'a'))
  const outcome = (caller: Caller, method: string, body: unknown) =>
    server.calls.call(method, body, caller).then(() => 'allowed', errorCode)
  return { ...server, outcome }
}

void t.test("a heartbeat, a restart and a leave each require write permission on the member's node", async t => {
  const { outcome } = await setup(t)
  for (const [method, body] of [
    [memberMethods.heartbeat.name, heartbeatOf(web)],
    [memberMethods.restart.name, { id: web.id, info: web, grace: 1000, leaves: false }],
    [memberMethods.leave.name, { id: web.id, info: web }],
  ] as const) {
    t.equal(await outcome(callerAllowed('node:write:db', 'node:read:web'), method, body), 'ACL_DENIED', method)
    t.equal(await outcome(callerAllowed('node:write:web'), method, body), 'allowed', method)
  }
})

void t.test("a heartbeat with another node's ID does not replace that node without permission on it", async t => {
  const { catalog, outcome } = await setup(t)
  await catalog.execute(register({ node: 'db', id: uuid('2'), address: '192.0.2.2' }))
  const asDb = heartbeatOf({ ...web, id: uuid('2') })
  t.equal(await outcome(callerBoundTo('web'), memberMethods.heartbeat.name, asDb), 'ACL_DENIED')
  await outcome(callerAllowed('node:write:web'), memberMethods.heartbeat.name, heartbeatOf(web))
  await catalog.execute(memberLeft(web.id, hours(1)))
  const renamed = heartbeatOf({ ...web, name: 'shop' })
  t.equal(await outcome(callerAllowed('node:write:shop'), memberMethods.heartbeat.name, renamed), 'ACL_DENIED')
})

void t.test("only a node's agent gets the events that its token cannot read", async t => {
  const { catalog, calls, clock } = await setup(t)
  serveEvents(calls.server, catalog, clock, () => undefined)
  const since = catalog.revision
  for (const name of ['a', 'b'])
    await catalog.execute(
      fireEvent({ id: uuid(name), name, payload: '', nodeFilter: '', serviceFilter: '', tagFilter: '' }),
    )
  const count = async (permission: string) =>
    ((await calls.call('event/since', { since, node: 'web' }, callerAllowed(permission))) as { events: unknown[] })
      .events.length
  t.strictSame([await count('node:write:web'), await count('event:read:a'), await count('node:write:db')], [2, 1, 0])
})
