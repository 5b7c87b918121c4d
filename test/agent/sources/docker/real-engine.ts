// @requires busybox
import fs from 'node:fs'
import { request } from 'node:http'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import type { Test } from 'tap'
import { fieldsOf, tryParseJson, type Fields } from '../../../../src/lib/data/plain-data.js'
import { dockerEndpoint } from '../../../../src/lib/docker/endpoint.js'
import { startAgent, type AgentProcess } from '../../../support/agent-process.js'
import { dig } from '../../../support/dig.js'
import { run } from '../../../support/run.js'
import { temporaryDirectory } from '../../../support/temporary-directory.js'
import { until } from '../../../support/until.js'

/** The name of the image and the network, and the prefix of the containers. */
const own = 'muster-test'

/** Serves HTTP, and survives SIGHUP and SIGTERM, so that the test decides when it exits. */
const program = ['/bin/busybox', 'sh', '-c', 'trap "" HUP TERM; exec /bin/busybox httpd -f -p 80']

/** Drives a real engine. It removes only what it has created. */
class RealEngine {
  readonly #created: string[] = []
  constructor(readonly host: string) {}

  call(method: string, url: string, body: Fields | Buffer = Buffer.alloc(0)): Promise<Fields> {
    return new Promise((resolve, reject) => {
      const headers = { 'content-type': Buffer.isBuffer(body) ? 'application/x-tar' : 'application/json' }
      request({ ...dockerEndpoint(this.host), method, path: url, headers, agent: false }, response => {
        text(response).then(responseText => {
          if ((response.statusCode ?? 0) < 400) resolve(fieldsOf(tryParseJson(responseText)))
          else reject(new Error(`${method} ${url}: ${responseText}`))
        }, reject)
      })
        .on('error', reject)
        .end(Buffer.isBuffer(body) ? body : JSON.stringify(body))
    })
  }

  /** What `docker import` does, with a static BusyBox as the only file. */
  async importImage(directory: string): Promise<void> {
    const archive = path.join(directory, 'image.tar')
    await run('tar', ['-chf', archive, '-C', '/', 'bin/busybox'])
    await this.call('POST', `/images/create?fromSrc=-&repo=${own}`, fs.readFileSync(archive))
  }

  /** Starts a container and returns its path in the API. */
  async run(name: string, config: Fields): Promise<string> {
    const body = { Image: own, Cmd: program, ExposedPorts: { '80/tcp': {} }, StopTimeout: 1, ...config }
    const { Id } = await this.call('POST', `/containers/create?name=${own}-${name}`, body)
    const container = `/containers/${String(Id)}`
    this.#created.push(container)
    await this.call('POST', `${container}/start`)
    return container
  }

  async clean(): Promise<void> {
    const all = [...this.#created.map(one => `${one}?force=1`), `/networks/${own}`, `/images/${own}`]
    for (const url of all) await this.call('DELETE', url).catch(() => undefined)
  }
}

interface Scene {
  readonly engine: RealEngine
  readonly agent: AgentProcess
  /** Waits until DNS has exactly these `ADDRESS:PORT`. */
  readonly resolves: (service: string, ...wanted: readonly string[]) => Promise<void>
}

const published = { PortBindings: { '80/tcp': [{ HostPort: '' }] } }

async function hostPort({ engine }: Scene, container: string): Promise<string> {
  const { Ports } = fieldsOf((await engine.call('GET', `${container}/json`)).NetworkSettings)
  return String((fieldsOf(Ports)['80/tcp'] as readonly Fields[]).find(one => one.HostIp === '0.0.0.0')?.HostPort)
}

async function address({ engine }: Scene, container: string, network: string): Promise<string> {
  const { Networks } = fieldsOf((await engine.call('GET', `${container}/json`)).NetworkSettings)
  return String(fieldsOf(fieldsOf(Networks)[network]).IPAddress)
}

/** Runs containers on the engine at `host` and checks their DNS records. */
export async function testRealEngine(t: Test, host: string, restartEngine?: () => void): Promise<void> {
  const engine = new RealEngine(host)
  const { Version, ApiVersion } = await engine.call('GET', '/version')
  t.comment(`engine ${String(Version)}, API ${String(ApiVersion)}`)
  const agent = await startAgent(t, { conf: { 'agent.json': { sources: { docker: {} } } }, env: { DOCKER_HOST: host } })
  const resolves: Scene['resolves'] = async (service, ...wanted) => {
    const what = `${service} resolves to [${wanted.join(' ')}]`
    await until(what, async () => {
      const { status, answer, additional } = await dig(agent, `${service}.service.consul`, 'SRV')
      const ipOf = (name = '') =>
        additional.find(line => line.startsWith(name) && line.includes(' IN A '))?.split(' ')[4]
      const found = answer.map(line => line.split(' ')).map(words => `${ipOf(words[7]) ?? ''}:${words[6] ?? ''}`)
      if (status === 'none' || found.sort().join() !== wanted.toSorted().join())
        throw new Error(`${status} ${found.join()}`)
      return true
    })
    t.pass(what)
  }
  const scene = { engine, agent, resolves }
  try {
    await engine.importImage(temporaryDirectory(t))
    await lifeCycle(t, scene)
    await healthCheck(scene)
    await networks(scene)
    if (restartEngine !== undefined) await engineRestart(t, scene, restartEngine)
  } finally {
    await engine.clean()
  }
}

async function lifeCycle(t: Test, scene: Scene): Promise<void> {
  const { engine, agent, resolves } = scene
  const web = await engine.run('web', { Labels: { 'muster.name': 'web' }, HostConfig: published })
  const at = `127.0.0.1:${await hostPort(scene, web)}`
  await resolves('web', at)
  await engine.call('POST', `${web}/pause`)
  await resolves('web')
  await engine.call('POST', `${web}/unpause`)
  await resolves('web', at)
  await engine.call('POST', `${web}/kill?signal=HUP`)
  await engine.call('POST', `${web}/rename?name=${own}-renamed`)
  const services = async () => (await agent.api('/v1/agent/services')).text()
  await until('the origin has the new name', async () => (await services()).includes(`docker:${own}-renamed`))
  await resolves('web', at)
  await engine.call('POST', `${web}/kill?signal=TERM`)
  await resolves('web')
  t.match(await engine.call('GET', `${web}/json`), { State: { Running: true } }, 'removed from DNS while still running')
  await engine.call('POST', `${web}/restart`)
  await resolves('web', `127.0.0.1:${await hostPort(scene, web)}`)
  const id = Object.keys(fieldsOf(tryParseJson(await services()))).join()
  const maintenance = (enable: boolean) =>
    agent.api(`/v1/agent/service/maintenance/${id}?enable=${String(enable)}`, { method: 'PUT' })
  await maintenance(true)
  await engine.call('POST', `${web}/restart`)
  const port = await hostPort(scene, web)
  await until('the service has its new port', async () => (await services()).includes(`"Port":${port},`))
  await resolves('web')
  await maintenance(false)
  await resolves('web', `127.0.0.1:${port}`)
  await engine.call('POST', `${web}/stop`)
  await until('the service is gone', async () => (await services()).trim() === '{}')
}

async function healthCheck(scene: Scene): Promise<void> {
  const { engine, agent, resolves } = scene
  const Healthcheck = { Test: ['CMD', '/bin/busybox', 'test', '!', '-e', '/sick'], Interval: 2e9, Retries: 1 }
  const shop = await engine.run('shop', {
    Env: ['SERVICE_80_NAME=shop', 'SERVICE_TAGS=v2'],
    Healthcheck,
    HostConfig: published,
  })
  await resolves('v2.shop', `127.0.0.1:${await hostPort(scene, shop)}`)
  const { Id } = await engine.call('POST', `${shop}/exec`, { Cmd: ['/bin/busybox', 'touch', '/sick'] })
  await engine.call('POST', `/exec/${String(Id)}/start`, { Detach: true })
  await until('the check reports the container as unhealthy', async () =>
    (await (await agent.api('/v1/health/checks/shop')).text()).includes('is unhealthy'),
  )
  await resolves('shop')
  await engine.call('DELETE', `${shop}?force=1`)
}

async function networks(scene: Scene): Promise<void> {
  const { engine, resolves } = scene
  const db = await engine.run('db', { Labels: { 'muster.service': "{ name: 'db' }" } })
  await resolves('db', `${await address(scene, db, 'bridge')}:80`)
  const idle = { Cmd: ['/bin/busybox', 'sleep', '3600'] }
  const beside = { NetworkMode: `container:${own}-db` }
  await engine.run('side', {
    ...idle,
    ExposedPorts: {},
    Labels: { 'muster.name': 'side', 'muster.port': '81' },
    HostConfig: beside,
  })
  await resolves('side', `${await address(scene, db, 'bridge')}:81`)
  await engine.run('host', { ...idle, Labels: { 'muster.name': 'host' }, HostConfig: { NetworkMode: 'host' } })
  await resolves('host', '127.0.0.1:80')
  await engine.call('POST', '/networks/create', { Name: own })
  const api = await engine.run('api', {
    Labels: { 'muster.name': 'api', 'muster.network': own },
    HostConfig: published,
  })
  await engine.call('POST', `/networks/${own}/connect`, { Container: `${own}-api` })
  await resolves('api', `${await address(scene, api, own)}:80`)
  await engine.call('POST', `/networks/${own}/disconnect`, { Container: `${own}-api` })
  await resolves('api')
}

async function engineRestart(t: Test, scene: Scene, restart: () => void): Promise<void> {
  const { engine, agent, resolves } = scene
  const HostConfig = { PortBindings: { '80/tcp': [{ HostPort: '8080' }] }, RestartPolicy: { Name: 'always' } }
  await engine.run('always', { Labels: { 'muster.name': 'always' }, HostConfig })
  await resolves('always', '127.0.0.1:8080')
  restart()
  await until('the engine is unreachable', () => agent.output().includes('the container engine is unreachable'))
  const names = async () => Object.keys((await (await agent.api('/v1/agent/services')).json()) as Fields).join()
  await until(
    'only the container that restarts is left',
    async () => {
      const found = await names()
      if (found === `always:${own}-always`) return true
      throw new Error(`services: ${found}; sources: ${await (await agent.api('/v1/agent/sources')).text()}`)
    },
    300_000,
  )
  await resolves('always', '127.0.0.1:8080')
  t.match(await (await agent.api('/v1/agent/sources')).json(), [{ Reachable: true, Services: 1 }])
}
