// @requires root own-network
import fs from 'node:fs'
import t from 'tap'
import { until } from '../support/until.js'
import { runWritten } from './definition.js'

const port = 50_052

// The only source port of this network namespace is the port that the checks connect to.
fs.writeFileSync('/proc/sys/net/ipv4/ip_local_port_range', `${port} ${port}`)

for (const host of ['127.0.0.1', '[::1]', '0.0.0.0'])
  for (const written of [
    { tcp: `${host}:${port}` },
    { tcp: `${host}:${port}`, tcp_use_tls: true },
    { udp: `${host}:${port}` },
    { http: `http://${host}:${port}/` },
    { grpc: `${host}:${port}` },
    { h2ping: `${host}:${port}`, h2ping_use_tls: false },
    { tls: `${host}:${port}` },
  ])
    void t.test(`${JSON.stringify(written)} fails if it connects to itself, and frees the port`, async t => {
      t.match(await runWritten(written), { status: 'critical', output: /connection refused|ECONNREFUSED/ })
      const isListed = (table: string) =>
        fs.readFileSync(`/proc/net/${table}`, 'utf8').includes(`:${port.toString(16).toUpperCase()} `)
      await until('no socket has the port', () => !['tcp', 'tcp6', 'udp', 'udp6'].some(isListed), 30_000)
    })
