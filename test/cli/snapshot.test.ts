import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t from 'tap'
import { archiveBytes } from '../support/archive-bytes.js'
import { commandLine } from '../support/command-line.js'
import { listening } from '../support/listening.js'
import { muster } from '../support/muster.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

const record = (key: string, value: string) => ({ key, value: Buffer.from(value), created: 1, modified: 1 })

t.test('snapshot commands reject invalid arguments and files with a hint', async t => {
  const folder = temporaryDirectory(t, { 'junk.snap': 'junk', 'empty.snap': '' })
  const file = (name: string): string => path.join(folder, name)
  for (const [args, message, advice] of [
    [['save'], 'Missing FILE argument', /usage: muster snapshot save/],
    [['save', 'a', 'b'], 'Too many arguments \\(expected 1, got 2\\)', /see muster snapshot save -h/],
    [['save', '-'], 'cannot save to the standard output', /usage/],
    [['restore'], 'Missing FILE argument', /usage: muster snapshot restore/],
    [['restore', file('absent.snap')], 'Error opening snapshot file: ENOENT', /name a file/],
    [
      ['restore', file('junk.snap')],
      'Error reading snapshot: failed to decompress snapshot: ',
      /use a file created by "muster snapshot save" or "consul/,
    ],
    [['restore', folder], 'Error reading snapshot: .*EISDIR', /use a file created by/],
    [['inspect'], 'Missing FILE argument', /usage/],
    [
      ['inspect', file('empty.snap')],
      'Error reading snapshot: failed to decompress snapshot: unexpected EOF',
      /use a file created by/,
    ],
    [['inspect', '-format=yaml', file('junk.snap')], '"yaml" is not a valid format', /pretty and json are allowed/],
    [['inspect', '-kvdepth=0', file('junk.snap')], '-kvdepth: "0" is not a positive integer', /usage/],
  ] as const)
    t.matchStrict(
      await muster(['snapshot', ...args]),
      { code: 1, out: '', err: new RegExp(`^Error: ${message}[^]*${advice.source}`) },
      args.join(' '),
    )
})

t.test('a restore whose connection is closed reports that it may have been interrupted', async t => {
  const file = path.join(temporaryDirectory(t), 'x.snap')
  fs.writeFileSync(
    file,
    await archiveBytes({ meta: { ID: '1-1-1', Index: 1, Term: 1, Build: '0.1.0', Datacenter: 'dc1' }, records: [] }, 0),
  )
  const agent = http.createServer(request => request.socket.destroy())
  t.match(await muster(['snapshot', 'restore', `-http-addr=127.0.0.1:${await listening(t, agent)}`, file]), {
    code: 1,
    err: /may have been interrupted[^]*restore-incomplete/,
  })
})

t.test('an interrupted save leaves no file, and an interrupted restore reports that it may go on', async t => {
  const folder = temporaryDirectory(t)
  for (const [command, file, message] of [
    ['save', path.join(folder, 'x.snap'), /the download was interrupted/],
    ['restore', path.resolve('test/fixtures/snapshots/consul-1.10-open.snap'), /the restore goes on[^]*before-restore/],
  ] as const) {
    const interrupted = new AbortController()
    const agent = http.createServer(() => {
      interrupted.abort()
    })
    const args = ['snapshot', command, `-http-addr=127.0.0.1:${await listening(t, agent)}`, file]
    t.match(await commandLine(args, { interrupted: interrupted.signal }), { code: 1, err: message })
  }
  t.strictSame(fs.readdirSync(folder), [])
})

t.test('snapshot inspect totals records by type, and keys by prefix', async t => {
  const file = path.join(temporaryDirectory(t), 'x.snap')
  const meta = { ID: '3-61-1', Index: 61, Term: 3, Build: '0.1.0', Datacenter: 'dc1' }
  const records = [
    record('kv/app/a/x', '1'),
    record('kv/app/a/y', '2'),
    record('kv/app/b', '3'),
    record('kv/zoo', '4'),
    record('node/n1', 'a node'),
  ]
  fs.writeFileSync(file, await archiveBytes({ meta, records }, 0))
  const plain = await muster(['snapshot', 'inspect', file])
  t.match(
    plain.out,
    /^ ID +3-61-1\n Size +\d+\n Index +61\n Term +3\n Version +1\n\n Type +Count +Size *\n ---- +---- +---- *\n KVS +4 +\d+B\n Register +1 +\d+B\n/,
  )
  const rows = async (...flags: string[]): Promise<readonly string[]> => {
    const { StatsKV } = JSON.parse(
      (await muster(['snapshot', 'inspect', '-format=json', '-kvdetails', ...flags, file])).out,
    ) as { StatsKV: { Name: string; Count: number }[] }
    return StatsKV.map(({ Name, Count }) => `${Name} ${Count}`).sort()
  }
  t.strictSame(await rows(), ['app/a 2', 'app/b 1', 'zoo 1'])
  t.strictSame(await rows('-kvdepth=1'), ['app 3', 'zoo 1'])
  t.strictSame(await rows('-kvdepth=1', '-kvfilter=app/a'), ['app 2'])
})

t.test('snapshot inspect reports the same counts for a Consul archive as Consul does', async t => {
  const rows = (text: string): readonly string[] => text.split('\n').map(line => line.trim().replace(/ +/g, ' '))
  const file = 'test/fixtures/snapshots/consul-1.10-acl'
  const { out } = await muster(['snapshot', 'inspect', `${file}.snap`])
  const counted = rows(fs.readFileSync(`${file}.inspect.txt`, 'utf8'))
  t.strictSame(rows(out).slice(0, counted.length - 1), counted.slice(0, -1))
  t.match(out, /\n muster does not restore:\n[^]*records \(ConfigEntry, FederationState\): service mesh data/)
})

t.test('against a Consul agent, snapshot save writes only a complete archive, and muster reload succeeds', async t => {
  const archive = fs.readFileSync('test/fixtures/snapshots/consul-1.10-open.snap')
  const damaged = Buffer.from(archive.subarray(0, -40))
  const stub = { snapshot: archive, requests: [] as string[] }
  const server = http.createServer((request, response) => {
    stub.requests.push(`${request.method ?? ''} ${request.url ?? ''}`)
    response.setHeader('X-Consul-Default-ACL-Policy', 'allow')
    if (request.url?.startsWith('/v1/snapshot') === true) response.end(stub.snapshot)
    else response.end()
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(
    () =>
      new Promise(resolve => {
        server.close(resolve)
      }),
  )
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(server.address() as AddressInfo).port}` }
  const folder = temporaryDirectory(t)
  const file = path.join(folder, 'consul.snap')
  t.match(await muster(['snapshot', 'save', file], { env }), {
    code: 0,
    out: 'Saved and verified snapshot to index 41\n',
    err: '  note: this is a Consul archive; both Consul and muster can restore it\n',
  })
  t.ok(fs.readFileSync(file).equals(archive))
  stub.snapshot = damaged
  t.matchStrict(await muster(['snapshot', 'save', path.join(folder, 'cut.snap')], { env }), {
    code: 1,
    out: '',
    err: /^Error: Error verifying snapshot file: /,
  })
  t.notOk(fs.existsSync(path.join(folder, 'cut.snap')))
  t.matchStrict(await muster(['reload'], { env }), { code: 0, out: 'Configuration reload triggered\n', err: '' })
  t.equal(stub.requests.at(-1), 'PUT /v1/agent/reload?format=json')
})
