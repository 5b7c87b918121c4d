import t from 'tap'
import { KnownLanServers } from '../../../../src/cluster/bootstrap/discovery/known-servers.js'
import { methods } from '../../../../src/cluster/server-messages.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { agentInfo, serverInfo } from '../../membership/samples.js'

const remembered = serverInfo('s2', '2')
const stranger = serverInfo('s3', '3')

for (const [name, response, expected] of [
  ['contacts a new server of that cluster', { self: stranger, cluster: 'a' }, ['s3']],
  ['contacts the server that it remembers, whatever its cluster', { self: remembered, cluster: 'b' }, ['s2']],
  ['skips a server of another cluster', { self: stranger, cluster: 'b' }, []],
  ['skips a client agent', { self: agentInfo('c', 'c'), servers: [stranger] }, []],
] as const) {
  void t.test(`at a remembered address, a server that was removed from its cluster ${name}`, async t => {
    const skipped: string[] = []
    let isIntroduced = false
    const rpc = {
      call: (_address: string, _method: string, body: unknown) => {
        isIntroduced ||= methods.hello.readRequest(body).from !== undefined
        return Promise.resolve({ datacenter: 'dc1', servers: [], ...response })
      },
    }
    const catalog = { records: 0, revision: 0 }
    const servers = new KnownLanServers(
      {
        self: serverInfo('s1', '1', { address: '127.0.0.2' }),
        rpc,
        agentRpc: rpc,
        clock: new FakeClock(),
        log: new RecordingLog(),
        handshakeInfo: () => ({ cluster: undefined, expect: 0, hasCatalog: false, catalog }),
        previousCluster: () => 'a',
        onOtherCluster: (_address, id) => skipped.push(id),
        onChange: () => undefined,
      },
      [remembered],
    )
    await servers.handshakeAll(new AbortController().signal)
    t.strictSame([servers.responding().map(({ info }) => info.name), isIntroduced], [expected, expected.length > 0])
    t.strictSame(skipped, name.endsWith('another cluster') ? ['b'] : [])
  })
}

t.test('a handshake that was in progress when a server left does not bring it back, but a later one does', async t => {
  const rpc = { call: () => Promise.resolve({ datacenter: 'dc1', servers: [], self: remembered }) }
  const clock = new FakeClock()
  const { signal } = new AbortController()
  const servers = new KnownLanServers(
    {
      self: serverInfo('s1', '1', { address: '127.0.0.2' }),
      rpc,
      agentRpc: rpc,
      clock,
      log: new RecordingLog(),
      handshakeInfo: () => ({ cluster: 'a', expect: 0, hasCatalog: false, catalog: { records: 0, revision: 0 } }),
      onChange: () => undefined,
    },
    [remembered],
  )
  const handshake = servers.handshakeAll(signal)
  servers.forget(remembered.id)
  await handshake
  t.strictSame(servers.others(), [])
  await clock.advance(1)
  await servers.joinThrough('127.0.0.1:8301', signal)
  t.match(servers.others(), [{ name: 's2' }])
})
