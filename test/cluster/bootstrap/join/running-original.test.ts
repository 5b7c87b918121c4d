import t from 'tap'
import { lanAddress, raftAddress } from '../../../../src/cluster/addresses.js'
import { runningOriginal } from '../../../../src/cluster/bootstrap/join/running-original.js'
import { serverInfo } from '../../membership/samples.js'

const original = serverInfo('s2', '2', { address: '10.0.0.2' })
const claimant = { ...original, address: '10.0.0.9' }

for (const [title, known, recorded, running, expected] of [
  ['the handshakes know the original', original, undefined, original, original.address],
  ['only the catalog knows the original', claimant, original, original, original.address],
  ['the original has missed a handshake', undefined, original, original, original.address],
  ['the server has moved', original, original, undefined, undefined],
  ['another server has its previous address', undefined, original, serverInfo('s3', '3'), undefined],
] as const) {
  void t.test(`a server at a new address is ${expected ? 'a' : 'no'} clone if ${title}`, async t => {
    const call = async (address: string) => {
      if (address !== lanAddress(original) || running === undefined) throw new Error('connection refused')
      return { datacenter: 'dc1', servers: [], self: running }
    }
    const context = { rpc: { call }, knownServers: { responding: () => (known ? [{ info: known }] : []) } }
    const catalog = { members: { get: () => recorded && { info: recorded } } }
    const peerUrl = `http://${raftAddress(claimant)}`
    t.equal((await runningOriginal(context as never, original.id, peerUrl, catalog as never))?.address, expected)
  })
}
