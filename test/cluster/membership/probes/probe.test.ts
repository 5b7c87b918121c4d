import t from 'tap'
import { probeMethods, proofOfLife, proofOfServer } from '../../../../src/cluster/membership/probes/probe-messages.js'
import {
  noResponse,
  registerIndirectProbeHandler,
  registerProbeHandler,
} from '../../../../src/cluster/membership/probes/probe.js'
import { fakeRpcNetwork, fakeRpcServer } from '../samples.js'

const probeKey = 'key'
const nonce = 'nonce'
const ids = ['a']

void t.test('a clone, or an agent that leaves, gives no proof of life', async t => {
  for (const isMember of [true, false]) {
    const { server, call } = fakeRpcServer()
    registerProbeHandler(server, { probeKey, isMember: () => isMember, statusReport: () => undefined })
    const expected = isMember ? { proof: proofOfLife(probeKey, nonce), report: '' } : noResponse
    t.strictSame(await call(probeMethods.probe.name, { nonce }), expected)
  }
})

void t.test("a witness probes only the members that a request with its own key's proof names", async t => {
  const { server, call } = fakeRpcServer()
  registerIndirectProbeHandler(server, { probeKey, find: () => Promise.resolve([]), rpc: fakeRpcNetwork().client })
  const request = (proof: string) => call(probeMethods.witness.name, { nonce, ids, proof })
  t.strictSame(await request(proofOfServer(probeKey, nonce, ids)), { proofs: [''], reports: [''] })
  for (const proof of [proofOfServer('other', nonce, ids), proofOfServer(probeKey, nonce, ['b'])])
    await t.rejects(request(proof), { code: 'CLUSTER_SERVERS_ONLY' })
})
