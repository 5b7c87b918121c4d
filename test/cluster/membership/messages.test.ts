import t from 'tap'
import { memberMethods } from '../../../src/cluster/membership/membership-messages.js'
import { agentInfo, uuid } from './samples.js'

const { heartbeat, renewSession, forceLeave } = memberMethods

void t.test('a valid heartbeat is parsed, with or without tags', async t => {
  const info = agentInfo('c1', 'a')
  t.strictSame(heartbeat.readRequest({ info, tags: { role: 'node' } }), { info, tags: { role: 'node' } })
  t.strictSame(heartbeat.readRequest({ info }).tags, {})
  const info6 = { ...info, address: '2001:db8::1' }
  t.strictSame(heartbeat.readRequest({ info: info6, tags: {} }).info, info6)
})

void t.test('malformed heartbeats, member IDs and force-leave requests are rejected', async t => {
  const info = agentInfo('c1', 'a')
  const many = Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`t${i}`, '']))
  for (const [body, expected] of [
    [undefined, /it is missing/],
    [[], /is not an object/],
    [{}, /info is missing/],
    [{ info: { ...info, id: 'x' } }, /with a valid node ID/],
    [{ info: { ...info, id: undefined } }, /info.id is missing/],
    [{ info: { ...info, name: '' } }, /no name/],
    [{ info: { ...info, name: 'x'.repeat(300) } }, /300 bytes/],
    [{ info: { ...info, address: 'example.test' } }, /not an IP address/],
    [{ info: { ...info, ports: { raft: 0, lan: 70_000, wan: 0 } } }, /a port/],
    [{ info: { ...info, server: true } }, /is not a client agent/],
    [{ info, tags: [] }, /tags is not an object/],
    [{ info: { ...info, name: 'evil\u001b[2J\nname' }, tags: {} }, /name .*"evil\\u001b\[2J\\nname"/],
    [{ info: { ...info, name: 'n\u202e1' }, tags: {} }, /info.name has control characters/],
    [{ info: { ...info, name: 'x'.repeat(256) }, tags: {} }, /256 bytes long, at most 255/],
    [{ info: { ...info, id: `\n${info.id}` }, tags: {} }, /info.id has control characters/],
    [{ info: { ...info, address: '10.0.0.1\n' }, tags: {} }, /info.address has control characters/],
    [{ info: { ...info, wanAddress: 'host' }, tags: {} }, /"host" is not an IP address/],
    [{ info: { ...info, datacenter: 'dc 1' }, tags: {} }, /"dc 1" is not a valid datacenter name/],
    [{ info: { ...info, build: '1\u001b[0m' }, tags: {} }, /info.build has control characters/],
    [{ info, tags: { 'a\u001b': 'b' } }, /tag "a\\u001b" has control characters/],
    [{ info, tags: { a: 'b\nc' } }, /tag "a" has control characters/],
    [{ info, tags: many }, /65 tags/],
    [{ info, tags: { a: 1 } }, /too long or not a string/],
    [{ info, tags: { a: 'x'.repeat(600) } }, /too long or not a string/],
  ] as const)
    t.throws(() => heartbeat.readRequest(body), { message: expected, status: 400 })
  t.equal(renewSession.readRequest({ id: uuid('a') }).id, uuid('a'))
  t.throws(() => renewSession.readRequest({ id: '../x' }), { code: 'CLUSTER_MESSAGE' })
  t.strictSame(forceLeave.readRequest({ name: 'n1', prune: true }), { name: 'n1', prune: true })
  t.throws(() => forceLeave.readRequest({ name: 'n1' }), { code: 'CLUSTER_MESSAGE' })
})
