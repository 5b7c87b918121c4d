// Preloaded into an agent with --import. Prints the address of each connection that it opens to a cluster port.
import { subscribe } from 'node:diagnostics_channel'
import type { Socket } from 'node:net'
import { peerAddress } from '../../src/lib/net/listen.js'

subscribe('net.client.socket', message => {
  const { socket } = message as { socket: Socket }
  socket.once('connect', () => {
    if (socket.remotePort === 8301) console.log(`handshake with ${peerAddress(socket)}`)
  })
})
