// What a drain does when the cluster fails it halfway. A stub stands in for the agent.
import t, { type Test } from 'tap'
import { kvPath } from '../../src/api-client/kv.js'
import { startApiStub, type StubResponse } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'

const marker = '_service_maintenance:w1'
const maintenance = 'PUT /v1/agent/service/maintenance/w1'
const row = (ID: string) => ({ Node: { Node: 'n1', Address: '' }, Service: { ID, Address: '' }, Checks: [] })

/** Responds with these in turn, and then repeats the last. */
const inTurn =
  (...responses: StubResponse[]) =>
  (): StubResponse =>
    (responses.length > 1 ? responses.shift() : responses[0]) ?? {}

async function drain(t: Test, overrides: Parameters<typeof startApiStub>[1]) {
  const { port, requests } = await startApiStub(t, {
    'GET /v1/agent/self': { body: { Config: { NodeName: 'n1' } } },
    'GET /v1/agent/services': { body: { w1: { ID: 'w1', Service: 'web' } } },
    'GET /v1/agent/checks': { body: {} },
    'GET /v1/health/service/web': { body: [row('w1'), row('w2')] },
    'GET /v1/health/node/n1': { body: [{ CheckID: marker }] },
    'PUT /v1/session/create': { body: { ID: 's' } },
    'PUT /v1/session/renew/s': {},
    'PUT /v1/session/destroy/s': {},
    [`PUT ${kvPath('muster/drain')}`]: { body: 'true' },
    [maintenance]: {},
    ...overrides,
  })
  const { code, err } = await commandLine(['maint', '-enable', '-service=w1', '-min-healthy=1'], { port })
  const switches = requests.flatMap(request => /\?enable=(\w+)/.exec(request)?.[1] ?? []).join(' ')
  t.match(requests.at(-1), 'PUT /v1/session/destroy/s', 'the lock is released last')
  return { code, err, switches, requests }
}

const losesLockAfterwards = () => ({ 'PUT /v1/session/renew/s': inTurn({}, { status: 404 }) })

void t.test('a drain that cannot be confirmed is undone', async t => {
  for (const [cause, overrides] of Object.entries({
    'the lock of the drain was lost': losesLockAfterwards(),
    'No cluster leader': { 'GET /v1/health/node/n1': { status: 500, body: 'No cluster leader' } },
    'not saved': { [maintenance]: inTurn({ status: 500, body: 'not saved' }, {}) },
  }))
    t.match(await drain(t, overrides), {
      code: 1,
      err: new RegExp(`not enabled: .*${cause}`),
      switches: /^true false$/,
    })
})

void t.test('a drain does not end a maintenance mode that it has found', async t => {
  const result = await drain(t, { ...losesLockAfterwards(), 'GET /v1/agent/checks': { body: { [marker]: {} } } })
  t.match(result, { code: 1, switches: /^true$/ })
})

void t.test('a drain that cannot be undone reports that maintenance mode may be on', async t => {
  const result = await drain(t, { ...losesLockAfterwards(), [maintenance]: inTurn({}, { status: 500 }) })
  t.match(result, { code: 1, err: /may be on, but is not confirmed: the lock of the drain was lost/ })
})

void t.test('a drain reports once that it waits for the lock', async t => {
  const taken = Array.from({ length: 7 }, () => ({ body: 'false' }))
  const { code, err } = await drain(t, { [`PUT ${kvPath('muster/drain')}`]: inTurn(...taken, { body: 'true' }) })
  t.match({ code, err }, { code: 0, err: /^Waiting: another drain holds the lock muster\/drain;.*\n$/ })
})

void t.test("a session gets the servers' minimum TTL if that is longer", async t => {
  const tooShort = { status: 500, body: "Invalid Session TTL '10000000000', must be between [1m30s=24h0m0s]" }
  const { code, requests } = await drain(t, { 'PUT /v1/session/create': inTurn(tooShort, { body: { ID: 's' } }) })
  t.strictSame([code, requests.flatMap(request => /"TTL":"(\w+)"/.exec(request)?.[1] ?? [])], [0, ['10s', '1m30s']])
})
