import t, { type Test } from 'tap'
import { decide, DecisionVerifier, nodeAgent, type NodeAgentDeps } from '../../src/cluster/index.js'
import { lanMember } from '../../src/cluster/member-entries.js'
import { memberMethods } from '../../src/cluster/membership/membership-messages.js'
import { proofOfLife } from '../../src/cluster/membership/probes/probe-messages.js'
import { unreachable } from '../../src/cluster/rpc/index.js'
import { MusterError } from '../../src/lib/errors.js'
import type { Caller } from '../../src/model/acl/access.js'
import { addMember, newMachine, type TestMachine } from '../acl/store/enrollments.js'
import { openCatalog } from '../catalog/samples.js'
import { callerAllowed, callerBoundTo } from '../support/caller.js'
import { FakeClock } from '../support/fake-clock.js'
import { agentInfo, fakeRpcServer } from './membership/samples.js'

const request = { method: 'PUT', target: '/v1/agent/service/deregister/web?node=c1' }
const writer = callerAllowed('service:write:*', 'node:read:*', 'acl:write')
const denied = { code: 'ACL_DENIED' }

/** The client agents c1 and c2, which both have the service `web`. */
async function open(t: Test) {
  const { catalog } = await openCatalog(t)
  const clock = new FakeClock()
  const start = async (machine: TestMachine) => {
    await addMember(catalog, machine)
    const rpc = fakeRpcServer()
    const verifier = new DecisionVerifier(rpc.server, {
      ...machine,
      aclsEnabled: true,
      servicesOf: () => ['web'],
      clock,
    })
    const challenge = async () => ((await rpc.call('acl/challenge', { id: 'web' })) as { challenge: string }).challenge
    const decision = async (caller: Caller, decided = request) =>
      decide(catalog, caller, { ...decided, nodeId: machine.nodeId, challenge: await challenge() })
    return { ...machine, verifier, challenge, decision }
  }
  return { catalog, clock, c1: await start(newMachine('c1')), c2: await start(newMachine('c2')) }
}

void t.test('a decision grants only what the token allows on what the request concerns', async t => {
  const { c1 } = await open(t)
  const granted = async (caller: Caller, decided = request) => {
    const { authorizer } = c1.verifier.accept(await c1.decision(caller, decided), decided)
    const candidates = [
      ['service', 'web'],
      ['service', 'db'],
      ['node', 'c1'],
      ['node', 'c2'],
      ['acl', ''],
    ] as const
    return candidates.flatMap(([resource, name]) =>
      (['read', 'write'] as const).flatMap(level =>
        authorizer.allows(resource, level, name) ? `${level} ${name}` : [],
      ),
    )
  }
  t.strictSame(await granted(writer), ['read web', 'write web', 'read c1'])
  t.strictSame(await granted(writer, { ...request, method: 'GET' }), ['read web', 'read c1'])
  t.strictSame(await granted(callerAllowed('service:write:db')), [])
  t.match(c1.verifier.accept(await c1.decision(callerBoundTo('c2')), request), {
    authorizer: { binding: { node: 'c2' } },
  })
})

void t.test('a decision is valid once, for one request to one agent, and for half a minute', async t => {
  const { clock, c1, c2 } = await open(t)
  const decision = await c1.decision(writer)
  const late = await c1.decision(writer)
  t.throws(() => c2.verifier.accept(decision, request), denied)
  t.throws(() => c1.verifier.accept(decision, { ...request, method: 'GET' }), denied)
  t.throws(() => c1.verifier.accept(decision, { ...request, target: `${request.target}&a` }), denied)
  await clock.advance(29_000)
  t.hasStrict(c1.verifier.accept(decision, request), { secret: '', isDecided: true })
  t.throws(() => c1.verifier.accept(decision, request), denied)
  await clock.advance(2000)
  t.throws(() => c1.verifier.accept(late, request), denied)
})

void t.test('nothing but a server can make a decision, and only on the challenge of that agent', async t => {
  const { catalog, c1, c2 } = await open(t)
  for (const forged of ['', 'e30=', await c1.challenge(), proofOfLife(c1.probeKey, 'decision')])
    t.throws(() => c1.verifier.accept(forged, request), denied)
  const challenge = await c2.challenge()
  t.notMatch(Buffer.from(challenge, 'base64').toString(), /"web"/, 'a challenge does not reveal the services')
  t.throws(() => decide(catalog, writer, { ...request, nodeId: c1.nodeId, challenge }), { code: 'CLUSTER_UNVERIFIED' })
})

/** Returns the headers for a member whose tags claim that it is a server, and which responds as given. */
function credentials(respond: () => Promise<unknown>, { isServer = false, secret = 'secret' } = {}) {
  const info = agentInfo('c1', '1')
  const membership = {
    members: () => [lanMember(info, { role: 'consul' }, 'alive')],
    servers: () => (isServer ? [info] : []),
  }
  const deps = { membership, agentRpc: { call: respond }, decide: async () => 'sealed' }
  return (
    nodeAgent(deps as unknown as NodeAgentDeps, 'C1')?.credentials(secret, request, 'web')
    ?? Promise.reject(new Error())
  )
}

const unknownMethod = () => Promise.reject(new MusterError('CLUSTER_UNKNOWN_METHOD', ''))

void t.test('a server gets the token, and a client agent a decision or nothing', async t => {
  const challenge = async () => ({ challenge: 'sealed' })
  t.strictSame(await credentials(unknownMethod, { isServer: true }), ['x-consul-token', 'secret'])
  t.strictSame(await credentials(challenge), ['muster-decision', 'sealed'])
  t.strictSame(await credentials(async () => ({ challenge: '' })), [], 'it has no ACLs')
  t.equal(await credentials(() => Promise.reject(unreachable('c1', false, new Error()))), undefined)
})

void t.test('a request with a token is not sent to an agent that is still starting', async t => {
  await t.rejects(credentials(unknownMethod), { code: 'CLUSTER_UNVERIFIED' })
  t.strictSame(await credentials(unknownMethod, { secret: '' }), [], 'without a token')
})

void t.test('a client agent cannot list itself as a server', async t => {
  const beat = memberMethods.heartbeat.readRequest({ info: agentInfo('c1', '1'), tags: { role: 'consul', dc: 'dc1' } })
  t.strictSame(beat.tags, { role: 'node', dc: 'dc1' })
})
