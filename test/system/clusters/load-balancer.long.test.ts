// @requires etcd haproxy wrk
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const size = 60

interface Backend {
  readonly id: string
  readonly port: number
  readonly server: http.Server
  requests: number
}

async function startBackend(id: string): Promise<Backend> {
  const server = http.createServer((_, response) => {
    backend.requests++
    response.end('ok')
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const backend: Backend = { id, port: (server.address() as AddressInfo).port, server, requests: 0 }
  return backend
}

function stopBackend({ server }: Backend): void {
  server.close()
  server.closeAllConnections()
}

function isRunning(pid: number): boolean {
  try {
    return !fs.readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
  } catch {
    return false
  }
}

t.test('HAProxy loses no request while all instances are replaced and the leader is killed', async t => {
  const cluster = await startCluster(t, { servers: 3, clients: 1 })
  const [client] = cluster.clients
  if (client === undefined) throw new Error('the cluster has no client agent')
  const directory = temporaryDirectory(t)
  const file = (name: string): string => path.join(directory, name)
  const read = (name: string): string => fs.readFileSync(file(name), 'utf8')
  const pids = (): readonly number[] => read('pids').trim().split('\n').map(Number)
  const backends = await Promise.all(Array.from({ length: 2 * size }, (_, i) => startBackend(`shop-${i}`)))
  t.teardown(() => {
    backends.forEach(stopBackend)
  })
  const register = ({ id, port }: Backend) =>
    client.put('/v1/agent/service/register', {
      ID: id,
      Name: 'shop',
      Tags: ['lb'],
      Address: '127.0.0.1',
      Port: port,
      Check: { TCP: `127.0.0.1:${port}`, Interval: '2s', Status: 'passing' },
    })
  const isListed = ({ port }: Backend, text = read('running')): boolean => text.includes(`127.0.0.1:${port} `)
  await Promise.all(backends.slice(0, size).map(register))
  await client.put('/v1/kv/haproxy/bind', `${client.address}:8080`)
  await until(
    'the instances are in the catalog',
    async () => (await client.get<unknown[]>('/v1/health/service/shop?passing')).length === size,
  )

  // Without retries, a single stale server line loses a request.
  const example = fs.readFileSync('conf.example/templates/haproxy.ctmpl', 'utf8')
  fs.writeFileSync(
    file('in'),
    example
      .replace('retries 3', 'retries 0')
      .replace('global\n', `global\n    stats socket ${file('socket')} expose-fd listeners\n`),
  )
  const reload = `cd ${directory}; cp out next; haproxy -D -f next -p pid $(test -e pid && echo -x $PWD/socket -sf $(cat pid)) && cat pid >> pids && grep -c 'server shop' next >> sizes && mv next running`
  client.write('haproxy.json', {
    templates: [{ source: file('in'), destination: file('out'), check: 'haproxy -c -f', command: reload }],
  })
  await until('HAProxy runs', () => read('running') !== '')
  t.teardown(() => {
    for (const pid of pids().filter(isRunning)) process.kill(pid, 'SIGKILL')
  })

  const wrk = spawn('wrk', [
    '-t1',
    '-c8',
    '-d1h',
    '--timeout',
    '20s',
    '-H',
    'Host: shop',
    `http://${client.address}:8080/`,
  ])
  t.teardown(() => wrk.kill('SIGKILL'))
  let report = ''
  wrk.stdout.on('data', (chunk: Buffer) => (report += chunk.toString()))
  const ended = new Promise(resolve => wrk.once('close', resolve))
  await until('every instance has had a request', () => backends.slice(0, size).every(({ requests }) => requests > 0))

  for (let at = 0; at < size; at += 3) {
    const leaving = backends.slice(at, at + 3)
    const joining = backends.slice(size + at, size + at + 3)
    if (at === size / 2) await (await cluster.leader()).crash()
    for (const { id } of leaving) await client.put(`/v1/agent/service/maintenance/${id}?enable=true`)
    await until(
      `HAProxy has drained ${at}`,
      () => !leaving.some(one => isListed(one)) && !pids().slice(0, -1).some(isRunning),
    )
    leaving.forEach(stopBackend)
    for (const { id } of leaving) await client.put(`/v1/agent/service/deregister/${id}`)
    await Promise.all(joining.map(register))
    await until(`the new instances after ${at} get requests`, () => joining.every(({ requests }) => requests > 0))
  }

  wrk.kill('SIGINT')
  await ended
  t.comment(report, `${pids().length} reloads`)
  t.ok(Number(/(\d+) requests in/.exec(report)?.[1]) > 1000)
  t.notMatch(report, /Non-2xx|Socket errors/)
  t.strictSame(
    backends.filter(one => isListed(one)),
    backends.slice(size),
  )
  t.equal(Math.min(...read('sizes').trim().split('\n').map(Number)), size - 3, 'no file was shorter than intended')
})

t.test('restarting a client agent does not remove its own services from a template file that it renders', async t => {
  const cluster = await startCluster(t, { servers: 1, clients: 1 })
  const [client] = cluster.clients
  if (client === undefined) throw new Error('the cluster has no client agent')
  const destination = path.join(temporaryDirectory(t), 'out')
  const contents = '{{ len (service "web") }} {{ keyOrDefault "round" "0" }};'
  client.write('web.json', { service: { name: 'web' } })
  await until(
    'the service is in the catalog',
    async () => (await client.get<unknown[]>('/v1/health/service/web')).length > 0,
  )
  client.write('template.json', {
    templates: [{ contents, destination, command: `cat ${destination} >> ${destination}.all` }],
  })
  const history = (): string => fs.readFileSync(`${destination}.all`, 'utf8')
  await until('the first render', history)
  await client.stop('SIGTERM')
  await cluster.servers[0]?.put('/v1/kv/round', '1')
  await client.start()
  await until('the second render', () => history().endsWith('1;'))
  t.equal(history(), '1 0;1 1;')
})
