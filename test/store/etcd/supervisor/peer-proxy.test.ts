import { once } from 'node:events'
import net from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { PeerProxy } from '../../../../src/store/etcd/supervisor/peers/peer-proxy.js'
import { listening } from '../../../support/listening.js'
import { RecordingLog } from '../../../support/recording-log.js'

for (const line of ['CONNECT member:1', 'GET http://member:1/'])
  void t.test(`the proxy survives a reset at any moment of "${line}"`, async t => {
    const member = net.createServer(socket => {
      socket.on('error', () => undefined).once('data', () => socket.end('HTTP/1.1 200 OK\r\n\r\n'))
    })
    const proxy = await PeerProxy.open(0, new RecordingLog())
    t.teardown(() => proxy.close())
    proxy.setRoutes(new Map([['member:1', `127.0.0.1:${await listening(t, member)}`]]))
    const send = async (): Promise<net.Socket> => {
      const socket = net.connect(proxy.port, '127.0.0.1').on('error', () => undefined)
      await once(socket, 'connect')
      socket.write(`${line} HTTP/1.1\r\nHost: member\r\n\r\n`)
      return socket
    }
    for (let turns = 0; turns < 10; turns++) {
      const socket = await send()
      for (let turn = 0; turn < turns; turn++) await nextTurn()
      socket.resetAndDestroy()
    }
    const socket = await send()
    t.match(String(await once(socket, 'data')), /^HTTP\/1.1 200 /)
    socket.destroy()
  })
