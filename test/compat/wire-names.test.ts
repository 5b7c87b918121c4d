import t from 'tap'
import { directoryFiles } from '../../src/cluster/bootstrap/files.js'
import { FormationRecord } from '../../src/cluster/bootstrap/formation-record.js'
import * as views from '../../src/cluster/client/views/view-messages.js'
import { snapshotLine } from '../../src/cluster/client/views/view-rows.js'
import { probeMethods } from '../../src/cluster/membership/probes/probe-messages.js'
import { memberMethods } from '../../src/cluster/membership/membership-messages.js'
import type { RpcMethod } from '../../src/cluster/rpc/index.js'
import { methods } from '../../src/cluster/server-messages.js'
import { decodeRecord, encodeRecord } from '../../src/store/etcd/client/read-lease/record.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Tests that `value` is encoded as `wire`, with the same key order, and decoded again. */
function roundTrip<Value>(
  subject: string,
  encode: (value: Value) => unknown,
  read: (body: unknown) => unknown,
  value: NoInfer<Value>,
  wire: object,
): void {
  void t.test(`${subject} is serialized with the field names of earlier releases`, t => {
    t.equal(JSON.stringify(encode(value)), JSON.stringify(wire))
    t.strictSame(read(wire), value)
    t.end()
  })
}

function request<Value, Other>(
  subject: string,
  method: RpcMethod<Value, Other>,
  value: NoInfer<Value>,
  wire: object,
): void {
  roundTrip<Value>(
    subject,
    one => method.encodeRequest(one),
    body => method.readRequest(body),
    value,
    wire,
  )
}

function response<Value, Other>(
  subject: string,
  method: RpcMethod<Other, Value>,
  value: NoInfer<Value>,
  wire: object,
): void {
  roundTrip<Value>(
    subject,
    one => method.encodeResponse(one),
    body => method.readResponse(body),
    value,
    wire,
  )
}

const self = {
  id: 'a',
  name: 'a',
  datacenter: 'dc1',
  address: '127.0.0.1',
  wanAddress: '127.0.0.1',
  ports: { raft: 1, lan: 2, wan: 3 },
  build: '1',
  server: true,
}
const hello = { self, datacenter: 'dc1', expect: 3 }
response(
  "a server's handshake response",
  methods.hello,
  { ...hello, hasCatalog: true, servers: [] },
  { ...hello, carries: true, servers: [] },
)
request(
  'a request for a vote on which server bootstraps the cluster',
  methods.requestVote,
  { from: 'a', hasCatalog: true, token: 't', etcd: '3.5.0' },
  { from: 'a', carries: true, token: 't', etcd: '3.5.0' },
)
response('a vote on which server bootstraps the cluster', methods.requestVote, { granted: true }, { promised: true })
response("a bootstrap vote's confirmation", methods.verifyVote, { isValid: true }, { meant: true })
response(
  "a server's Raft encryption status",
  methods.security,
  {
    current: { encrypted: false, trustedKeys: ['a'], signingKey: 'a' },
    target: { encrypted: true, trustedKeys: ['b', 'a'], signingKey: 'b' },
  },
  {
    now: { encrypted: false, trusts: ['a'], proves: 'a' },
    wanted: { encrypted: true, trusts: ['b', 'a'], proves: 'b' },
  },
)
response(
  "a server's readiness report",
  memberMethods.readiness,
  { writable: false, serving: true, reachable: ['a'], reason: 'r', hint: 'h' },
  { writable: false, serving: true, heard: ['a'], reason: 'r', hint: 'h' },
)
response(
  'the result of probing members that sent no heartbeat',
  probeMethods.investigate,
  { heartbeating: ['a'], reached: ['b'], closed: ['c'], hasAgents: true },
  { heard: ['a'], reached: ['b'], closed: ['c'], hasAgents: true },
)
roundTrip(
  'the lease for quorum-free reads',
  (record: ReturnType<typeof decodeRecord>): unknown => JSON.parse(encodeRecord(record).toString()),
  body => decodeRecord(Buffer.from(JSON.stringify(body))),
  { state: 'held', instance: 'a', runId: '1', address: 'x' },
  { state: 'held', instance: 'a', life: '1', address: 'x' },
)

const view = { kind: 'service', name: 'web', fingerprint: 'f', index: 0, token: 't' } as const
const wireView = { kind: 'service', name: 'web', rights: 'f', index: 0, token: 't' }
const limit = { rate: 1, burst: 2 }
request(
  "a client agent's catalog subscription",
  views.viewMethods.stream,
  { stream: 's', add: [view], remove: [view], rateLimit: limit, datacenter: 'dc2' },
  { stream: 's', add: [wireView], remove: [wireView], pace: limit, datacenter: 'dc2' },
)

void t.test('the catalog updates streamed to client agents have the field names of earlier releases', t => {
  const denied = views.encodeDeniedView(view)
  t.equal(JSON.stringify(denied), '{"kind":"service","name":"web","rights":"f","index":0,"refused":true}')
  t.hasStrict(views.viewUpdate(denied), { fingerprint: 'f', isDenied: true })
  t.equal(
    snapshotLine(view, 7, new Map(), false).toString(),
    '{"kind":"service","name":"web","rights":"f","rows":[],"index":7}\n',
  )
  t.end()
})

void t.test('a server writes its bootstrap state to servers.json with the field names of earlier releases', t => {
  const files = directoryFiles(temporaryDirectory(t))
  const vote = { to: 'a', token: 't' }
  const data = { bootstrap: { vote, decided: true }, known: [], joining: true } as const
  FormationRecord.open(files).set(data)
  const stored = { version: 1, founding: { promise: vote, decided: true }, known: [], entering: true }
  t.equal(files.read('servers.json'), `${JSON.stringify(stored, undefined, 2)}\n`)
  t.strictSame(FormationRecord.open(files).data, data)
  t.end()
})
