import t from 'tap'
import { peerMayCall } from '../../../src/cluster/rpc/peer-access.js'
import { noRequirements } from '../../support/rpc-without-acls.js'

void t.test('methods for servers reject client agents, and those for verified servers all but proven ones', async t => {
  const peers = {
    plaintext: undefined,
    client: { kind: 'client', key: '', proven: true },
    unproven: { kind: 'server', key: '', proven: false },
    server: { kind: 'server', key: '', proven: true },
  } as const
  const callersOf = (from: typeof noRequirements.from) =>
    Object.entries(peers).flatMap(([name, peer]) => (peerMayCall(peer, { ...noRequirements, from }) ? name : []))
  t.strictSame(callersOf('agents'), Object.keys(peers))
  t.strictSame(callersOf('servers'), ['plaintext', 'unproven', 'server'])
  t.strictSame(callersOf('verified servers'), ['server'])
})
