import type { X509Certificate } from 'node:crypto'
import { connect } from 'node:tls'

/** Returns the certificate that a port presents in a new handshake for the name server.dc1.consul. */
export const peerCertificate = (host: string, port: number): Promise<X509Certificate | undefined> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host, port, servername: 'server.dc1.consul', rejectUnauthorized: false })
    socket.on('error', reject)
    socket.once('secureConnect', () => {
      resolve(socket.getPeerX509Certificate())
      socket.destroy()
    })
  })
