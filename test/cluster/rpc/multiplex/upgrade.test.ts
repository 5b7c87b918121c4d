import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import t from 'tap'
import { requestUpgrade } from '../../../../src/cluster/rpc/multiplex/upgrade.js'

void t.test('the response to an upgrade is read even if it is buffered in several chunks', async t => {
  const socket = new Duplex({ read: () => undefined, write: () => undefined })
  const hasSwitched = requestUpgrade(socket as Socket, 'server')
  for (const char of 'HTTP/1.1 101 Switching Protocols\r\n\r\n') socket.push(char)
  setImmediate(() => socket.destroy())
  t.equal(await hasSwitched, true)
})
