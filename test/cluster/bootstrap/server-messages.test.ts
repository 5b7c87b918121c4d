import t from 'tap'
import { syncMethods } from '../../../src/cluster/client/sync-messages.js'
import { methods } from '../../../src/cluster/server-messages.js'
import { methods as wanMethods } from '../../../src/cluster/wan/wan-messages.js'
import { agentInfo, serverInfo } from '../membership/samples.js'

const evil = 'evil\u001b[2J\nname'
const good = agentInfo('c1', 'a')
const server = serverInfo('s1', '1')
const raftStatus = {
  id: server.id,
  cluster: 'c',
  member: 'm',
  leader: 'l',
  learner: false,
  term: 1,
  index: 1,
  lastContact: 0,
}
const node = { node: 'c1', id: good.id, address: '127.0.0.1', taggedAddresses: null, meta: null }
const changes = (changed: object): unknown => ({ node: { ...node, ...changed }, put: {}, remove: {} })

void t.test('valid LAN handshakes, WAN handshakes and node updates are parsed unchanged', t => {
  t.strictSame(methods.hello.readRequest({ from: good, known: [server] }), { from: good, known: [server] })
  t.strictSame(wanMethods.hello.readRequest({ self: server, servers: [server] }), { self: server, servers: [server] })
  t.strictSame(syncMethods.write.readRequest(changes({})).node, node)
  t.end()
})

// One message of each kind that carries a name or an address, each with a value that no valid configuration has.
const invalidMessages: readonly (readonly [string, () => unknown])[] = [
  ['the node name of a handshake', () => methods.hello.readRequest({ from: { ...good, name: evil } })],
  [
    'the server list of a handshake',
    () => methods.hello.readRequest({ from: good, known: [{ ...server, name: evil }] }),
  ],
  ['the cluster ID of a handshake', () => methods.hello.readRequest({ from: good, cluster: evil })],
  ['the address of a handshake', () => methods.hello.readRequest({ from: { ...good, address: evil } })],
  ['the datacenter of a handshake', () => methods.hello.readRequest({ from: { ...good, datacenter: evil } })],
  ['the build of a handshake', () => methods.hello.readRequest({ from: { ...good, build: evil } })],
  ['a handshake response', () => methods.hello.readResponse({ self: { ...good, name: evil }, datacenter: 'dc1' })],
  ['a WAN handshake', () => wanMethods.hello.readRequest({ self: { ...server, name: evil } })],
  [
    'the server list of a WAN handshake',
    () => wanMethods.hello.readRequest({ self: server, servers: [{ ...server, wanAddress: evil }] }),
  ],
  ['a WAN ping response', () => wanMethods.ping.readResponse({ self: { ...server, name: evil } })],
  [
    'a Raft join response',
    () => methods.joinRaft.readResponse({ cluster: 'c', members: [{ name: evil, peerUrl: 'http://192.0.2.1:8300' }] }),
  ],
  ['a Raft status', () => methods.status.readResponse({ ...raftStatus, leader: evil })],
  ['the node name of a sync request', () => syncMethods.write.readRequest(changes({ node: evil }))],
  ['the node address of a sync request', () => syncMethods.write.readRequest(changes({ address: evil }))],
]
for (const [name, read] of invalidMessages) {
  void t.test(`control characters in ${name} are rejected, and escaped in the error`, t => {
    try {
      read()
      t.fail('the message was accepted')
    } catch (error) {
      t.match(error, { code: 'CLUSTER_MESSAGE', status: 400, message: /evil\\u001b\[2J\\nname/ })
      t.notMatch((error as Error).message, /\p{Cc}/u)
    }
    t.end()
  })
}

void t.test('a sync or handshake RPC is rejected if a node name is empty or an address is not an IP', t => {
  t.throws(() => syncMethods.write.readRequest(changes({ node: '' })), {
    message: 'a request for sync/write: node: the node has no name',
  })
  t.throws(() => syncMethods.write.readRequest(changes({ address: 'host' })), {
    message: 'a request for sync/write: node: "host" is not an IP address',
  })
  t.throws(() => methods.hello.readRequest({ from: { ...good, wanAddress: '' } }), {
    message: 'a request for join/hello: from is invalid: "" is not an IP address',
  })
  t.end()
})
