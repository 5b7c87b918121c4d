import net, { type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import t from 'tap'
import { requestUpgrade } from '../../../../src/cluster/rpc/multiplex/upgrade.js'
import { multiplexProtocol } from '../../../../src/cluster/rpc/protocol.js'
import { until } from '../../../support/until.js'
import { linkedAgents } from './linked-agents.js'

void t.test('the response to an upgrade is read even if it is buffered in several chunks', async t => {
  const socket = new Duplex({ read: () => undefined, write: () => undefined })
  const hasSwitched = requestUpgrade(socket as Socket, 'server')
  for (const char of 'HTTP/1.1 101 Switching Protocols\r\n\r\n') socket.push(char)
  setImmediate(() => socket.destroy())
  await t.resolves(hasSwitched)
})

for (const protocol of ['h2c', multiplexProtocol])
  void t.test(`a server survives a reset in the body of an upgrade to ${protocol}`, async t => {
    const { server, beat } = await linkedAgents(t)
    const socket = net.connect(server.ports.lan, '127.0.0.1')
    socket.write(
      `PUT / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\nContent-Length: 9\r\n\r\n`,
    )
    socket.on('error', () => undefined).on('data', () => socket.resetAndDestroy())
    await until('the connection is closed', () => socket.closed)
    t.equal(await beat(), 'ok')
  })
