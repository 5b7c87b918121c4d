// @requires curl etcd haproxy nginx root
import { spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import fs from 'node:fs'
import http from 'node:http'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { program } from '../../support/agent-process.js'
import { startCluster } from '../../support/cluster.js'
import { recipesPage } from '../../support/documents.js'
import { readText } from '../../support/read-text.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const [, recipe = 'false'] = /cat > drained\.sh <<'END'\n([^]*?)^END/m.exec(readText(recipesPage)) ?? []
const startMs = 5000
/** Longer than the pause of the recipe, so that the next instance would stop while this one still has a warning. */
const warmUpMs = 6000

const get = (host: string, port: number): Promise<void> =>
  new Promise((resolve, reject) => {
    const request = http.get({ host, port, headers: { host: 'shop' }, agent: false }, response => {
      response.resume()
      if (response.statusCode === 200) resolve()
      else reject(new Error(`status ${response.statusCode}`))
    })
    request.on('error', reject)
  })

t.test(
  'three instances that restart and warm up at the same time lose no request through DNS, HAProxy or nginx',
  async t => {
    const { servers, clients } = await startCluster(t, { servers: 1, clients: 3 })
    const [server = t.bailout('no server') as never] = servers
    const directory = temporaryDirectory(t)
    const file = (name: string): string => path.join(directory, name)
    fs.writeFileSync(file('muster'), `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`, { mode: 0o755 })
    fs.writeFileSync(file('drained.sh'), recipe, { mode: 0o755 })
    let restarts = 0
    for (const client of clients) {
      let warmAt = 0
      const application = http.createServer((request, response) => {
        if (request.url === '/health' && performance.now() < warmAt) response.statusCode = 429
        response.end('ok')
        if (request.url !== '/restart') return
        restarts++
        warmAt = performance.now() + startMs + warmUpMs
        application.close()
        setTimeout(() => application.listen(8080, client.address), startMs)
      })
      application.listen(8080, client.address)
      t.teardown(() => application.close())
      client.write('shop.json', {
        service: { name: 'shop', port: 8080, tags: ['lb'], check: { http: '/health', interval: '10s' } },
      })
    }

    // Without retries, a single stale server line loses a request.
    const example = (name: string) => readText(`conf.example/templates/${name}.ctmpl`)
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${directory};`)
    const settings = `access_log off; proxy_next_upstream off; ${paths.join(' ')} include ${file('upstreams')};`
    fs.writeFileSync(file('nginx.conf'), `pid ${file('nginx.pid')}; user root; events {} http { ${settings} }`)
    await server.put('/v1/kv/haproxy/bind', `${server.address}:8081`)
    await server.put('/v1/kv/nginx/listen', `${server.address}:8082`)
    const stats = `global\n    stats socket ${file('socket')} expose-fd listeners\n`
    server.write('templates.json', {
      templates: [
        {
          contents: example('haproxy').replace('retries 3', 'retries 0').replace('global\n', stats),
          destination: file('haproxy.cfg'),
          command: `cd ${directory}; haproxy -D -f haproxy.cfg -p haproxy.pid $(test -e haproxy.pid && echo -x $PWD/socket -sf $(cat haproxy.pid))`,
        },
        {
          contents: example('nginx'),
          destination: file('upstreams'),
          command: `cd ${directory}; nginx -e nginx.log -p $PWD -c nginx.conf $(test -e nginx.pid && echo -s reload) > /dev/null 2>&1`,
        },
      ],
    })
    const pids = ['haproxy.pid', 'nginx.pid'].map(file)
    const stopProxies = () => run('sh', ['-c', `kill $(cat ${pids.join(' ')})`])
    t.teardown(stopProxies)
    const resolver = new Resolver()
    resolver.setServers([`${server.address}:8600`])
    const lookUp = () => resolver.resolve4('shop.service.consul')
    const routes = {
      dns: async () => get((await lookUp())[0] ?? '', 8080),
      haproxy: () => get(server.address, 8081),
      nginx: () => get(server.address, 8082),
    }
    await until('all instances are healthy', async () => (await lookUp()).length === 3)
    for (const [name, request] of Object.entries(routes)) await until(`${name} works`, () => request().then(() => true))

    const state = { isDone: false, requests: 0, fewest: Infinity }
    const failures: string[] = []
    const probes = Object.entries(routes).map(async ([name, request]) => {
      for (; !state.isDone; state.requests++) {
        await request().catch((error: unknown) => failures.push(`${name}: ${String(error)}`))
        state.fewest = Math.min(state.fewest, (await lookUp().catch(() => [])).length)
        await sleep(10)
      }
    })
    const restart = ({ address }: { address: string }) => {
      const env = {
        ...process.env,
        NODE_OPTIONS: '',
        PATH: `${directory}:${process.env.PATH}`,
        MUSTER_HTTP_ADDR: `${address}:8500`,
      }
      const script = spawn(file('drained.sh'), ['shop', 'curl', '-s', `${address}:8080/restart`], {
        env,
        stdio: 'ignore',
      })
      return new Promise(resolve => script.once('close', resolve))
    }
    const codes = await Promise.all(clients.map(restart))
    state.isDone = true
    await Promise.all(probes)
    t.comment(`${state.requests} requests`)
    t.strictSame({ codes, restarts, failures }, { codes: [0, 0, 0], restarts: 3, failures: [] })
    t.strictSame([state.fewest, (await lookUp()).length], [1, 3])
  },
)
