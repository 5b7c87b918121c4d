import dgram from 'node:dgram'
import type { LookupAddress, LookupOptions } from 'node:dns'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { HostResolver } from '../../../src/lib/net/host-resolver.js'
import { parseHosts, candidateNames, parseResolvConf } from '../../../src/lib/net/resolver-files.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** A name server with IPv4 addresses by name. It never answers for names that start with `mute`. */
async function startNameServer(t: Test, known: Readonly<Record<string, string>>): Promise<number> {
  const server = dgram.createSocket('udp4')
  server.on('message', (packet, { port, address }) => {
    const labels: string[] = []
    let at = 12
    for (let size = packet[at] ?? 0; size > 0; size = packet[at] ?? 0) {
      labels.push(packet.toString('latin1', at + 1, at + 1 + size))
      at += size + 1
    }
    const name = labels.join('.').toLowerCase()
    if (name.startsWith('mute')) return
    const answer = packet.readUInt16BE(at + 1) === 1 ? known[name] : undefined
    const head = Buffer.from(packet.subarray(0, at + 5))
    head.writeUInt16BE(known[name] === undefined ? 0x8183 : 0x8180, 2)
    head.writeUInt16BE(answer === undefined ? 0 : 1, 6)
    head.fill(0, 8, 12)
    const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...(answer ?? '').split('.').map(Number)]
    server.send(Buffer.concat([head, Buffer.from(answer === undefined ? [] : record)]), port, address)
  })
  server.bind(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close())
  return server.address().port
}

t.test('names resolve through /etc/hosts and resolv.conf, and a hanging lookup blocks no other', async t => {
  const port = await startNameServer(t, { 'web.example': '192.0.2.1', 'db.corp.example': '192.0.2.2' })
  const directory = temporaryDirectory(t)
  const files = { hosts: path.join(directory, 'hosts'), nameServers: path.join(directory, 'resolv.conf') }
  fs.writeFileSync(files.hosts, '127.0.0.1 localhost\n192.0.2.9 Printer p # upstairs\n')
  fs.writeFileSync(files.nameServers, `nameserver 127.0.0.1:${port}\nsearch corp.example\n`)
  const { lookupHost } = new HostResolver(files)
  const find = (host: string, options: LookupOptions = { all: true }): Promise<string> =>
    new Promise(resolve => {
      lookupHost(host, options, (error, found, family) => {
        const all: readonly LookupAddress[] =
          typeof found === 'string' ? [{ address: found, family: family ?? 0 }] : found
        resolve(error?.code ?? all.map(one => `${one.address} ${one.family}`).join())
      })
    })
  const mute = Array.from({ length: 20 }, (_, i) => find(`mute${i}.example.`))
  let areOver = false
  void Promise.race(mute).then(() => {
    areOver = true
  })
  for (const [host, expected] of [
    ['localhost', '127.0.0.1 4'],
    ['a.localhost', '127.0.0.1 4,::1 6'],
    ['printer', '192.0.2.9 4'],
    ['P.', '192.0.2.9 4'],
    ['web.example', '192.0.2.1 4'],
    ['db', '192.0.2.2 4'],
    ['192.0.2.3', '192.0.2.3 4'],
    ['::1', '::1 6'],
  ] as const)
    t.equal(await find(host), expected, host)
  t.equal(await find('web.example', { family: 4 }), '192.0.2.1 4')
  t.notOk(areOver, 'the unanswered lookups are still pending')
  t.equal(await mute[0], 'EAI_AGAIN')
})

t.test('the hosts file and resolv.conf are parsed, and ndots orders the search domains', t => {
  t.strictSame(parseHosts('::1 a\n 10.0.0.1\tA b\nnonsense c\n#1.1.1.1 d').get('a'), [
    { address: '::1', family: 6 },
    { address: '10.0.0.1', family: 4 },
  ])
  t.strictSame(parseResolvConf(''), { addresses: ['127.0.0.1'], search: [], dots: 1 })
  const servers = parseResolvConf('domain x\nnameserver ::1 # first\nsearch a b\noptions rotate ndots:2')
  t.strictSame(servers, { addresses: ['::1'], search: ['a', 'b'], dots: 2 })
  t.strictSame(candidateNames('web.ns', servers), ['web.ns.a', 'web.ns.b', 'web.ns'])
  t.strictSame(candidateNames('web.ns.svc', servers), ['web.ns.svc', 'web.ns.svc.a', 'web.ns.svc.b'])
  t.strictSame(candidateNames('web.', servers), ['web'])
  t.end()
})
