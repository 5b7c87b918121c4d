import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { folderWith } from '../support/conda.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { run, type Outcome } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { startWebServer } from '../support/web-server.js'

// Programs that were written for Consul, as their makers release them, with nothing but the agent's address.

interface Program {
  readonly place: string
  output(): string
  kill(): Promise<void>
}

/** Starts a program in a folder of its own; the test's end kills it. */
function start(t: Test, program: string, args: readonly string[], files: Readonly<Record<string, unknown>>): Program {
  const place = temporaryDirectory(t)
  // YAML and HCL take JSON.
  for (const [name, content] of Object.entries(files)) fs.writeFileSync(path.join(place, name), JSON.stringify(content))
  const child = spawn(program, args, { cwd: place, stdio: ['ignore', 'pipe', 'pipe'] })
  const ended = new Promise<void>(resolve => {
    child.once('exit', () => {
      resolve()
    })
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      output += String(chunk)
    })
  const kill = (): Promise<void> => {
    child.kill('SIGKILL')
    return ended
  }
  t.teardown(kill)
  return { place, output: () => output, kill }
}

const address = ({ http }: AgentProcess): string => `127.0.0.1:${http}`
const names = async (agent: AgentProcess): Promise<readonly string[]> =>
  Object.keys((await (await agent.api('/v1/catalog/services')).json()) as object)
const put = (agent: AgentProcess, key: string, body: string): Promise<Response> =>
  agent.api(`/v1/kv/${key}`, { method: 'PUT', body })

const traefik = await folderWith('traefik', ['traefik'])
void t.test('Traefik routes by tags and by keys, and follows both', { skip: traefik === undefined }, async t => {
  const [one, other] = [await startWebServer(t), await startWebServer(t)]
  other.body = 'other'
  // It hears of names and tags that change, and looks at all else then.
  const web = (port: number) => ({ service: { name: 'web', port, tags: ['traefik.enable=true', `at-${port}`] } })
  const agent = await startAgent(t, { dev: true, conf: { 'web.json': web(one.port) } })
  const host = await loopbackAddress()
  const endpoint = { address: address(agent), scheme: 'http' }
  start(t, `${traefik}/traefik`, ['--configFile=traefik.yml'], {
    'traefik.yml': {
      entryPoints: { web: { address: `${host}:80` } },
      providers: {
        consulCatalog: { watch: true, exposedByDefault: false, defaultRule: 'Host(`web.test`)', endpoint },
        consul: { rootKey: 'traefik', endpoints: [address(agent)] },
      },
    },
  })
  const asked = async (name: string): Promise<string> =>
    (await run('curl', ['-s', '--noproxy', '*', '-H', `Host: ${name}`, `http://${host}`])).out
  await until('a declared service is reached', async () => (await asked('web.test')) === 'ok')
  writeConf(path.join(agent.conf, 'web.json'), web(other.port))
  await until('it has moved', async () => (await asked('web.test')) === 'other')
  await put(agent, 'traefik/http/routers/r/rule', 'Host(`kv.test`)')
  await put(agent, 'traefik/http/routers/r/service', 's')
  await put(agent, 'traefik/http/services/s/loadbalancer/servers/0/url', `http://127.0.0.1:${one.port}`)
  await until('a route of the key-value store leads there', async () => (await asked('kv.test')) === 'ok')
})

const vault = await folderWith('vault', ['vault'])
void t.test('Vault keeps its secrets here, elects its active node, and makes tokens', { skip: !vault }, async t => {
  const management = '11111111-1111-4111-8111-111111111111'
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: management, agent: management } }
  const agent = await startAgent(t, { dev: true, conf: { 'acl.json': { acl } } })
  const storage = { address: address(agent), path: 'vault/', token: management }
  const servers = await Promise.all(
    [0, 1].map(async () => {
      const host = await loopbackAddress()
      const server = start(t, `${vault}/vault`, ['server', '-config=vault.json'], {
        'vault.json': {
          storage: { consul: storage },
          listener: { tcp: { address: `${host}:8200`, tls_disable: true } },
          api_addr: `http://${host}:8200`,
          cluster_addr: `https://${host}:8201`,
          disable_mlock: true,
        },
      })
      return { ...server, host, url: `http://${host}:8200` }
    }),
  )
  const [first, second] = servers as [(typeof servers)[0], (typeof servers)[0]]
  let token = ''
  const command = (url: string, ...args: string[]): Promise<Outcome> =>
    run(`${vault}/vault`, args, { env: { VAULT_ADDR: url, VAULT_TOKEN: token } })
  const init = ['operator', 'init', '-key-shares=1', '-key-threshold=1', '-format=json']
  const { out } = await until('it is initialised', async () => {
    const outcome = await command(first.url, ...init)
    return outcome.code === 0 && outcome
  })
  const made = JSON.parse(out) as { readonly unseal_keys_b64: readonly string[]; readonly root_token: string }
  token = made.root_token
  const active = async (url: string): Promise<boolean> => (await command(url, 'status')).out.includes('active')
  await command(first.url, 'operator', 'unseal', made.unseal_keys_b64[0] ?? '')
  await until('the first is active', () => active(first.url))
  await until('the second is there', async () => {
    return (await command(second.url, 'operator', 'unseal', made.unseal_keys_b64[0] ?? '')).code === 0
  })
  t.match(await command(first.url, 'secrets', 'enable', '-path=kv', 'kv'), { code: 0 })
  t.match(await command(first.url, 'kv', 'put', 'kv/a', 'b=c'), { code: 0 })
  t.match(await command(first.url, 'secrets', 'enable', 'consul'), { code: 0 })
  t.match(
    await command(first.url, 'write', 'consul/config/access', `address=${address(agent)}`, `token=${management}`),
    { code: 0 },
  )
  t.match(await command(first.url, 'write', 'consul/roles/all', 'consul_policies=global-management'), { code: 0 })
  const lent = await command(first.url, 'read', '-field=token', 'consul/creds/all')
  const self = await agent.api('/v1/acl/token/self', { headers: { 'X-Consul-Token': lent.out } })
  t.match(await self.json(), { Policies: [{ Name: 'global-management' }] })
  await first.kill()
  await until('the second is active', () => active(second.url))
  t.match(await command(second.url, 'kv', 'get', '-field=b', 'kv/a'), { out: /^c/ })
})

const nomad = await folderWith('nomad', ['nomad'])
/** Nomad asks the clouds whether it runs in one, and does not start where `AWS_CA_BUNDLE` is set. */
const withoutClouds = { 'fingerprint.denylist': 'env_aws,env_gce,env_azure,env_digitalocean' }
const skipNomad = (nomad === undefined || process.getuid?.() !== 0) && 'it takes Nomad, and root'
void t.test(
  'Nomad registers its jobs with checks, deploys by them, and fills templates',
  { skip: skipNomad },
  async t => {
    const agent = await startAgent(t, { dev: true, conf: { 'db.json': { service: { name: 'db', port: 5432 } } } })
    await put(agent, 'greeting', 'hello')
    const host = await loopbackAddress()
    const data = temporaryDirectory(t)
    const agentOfNomad = start(t, `${nomad}/nomad`, ['agent', '-config=nomad.json'], {
      'nomad.json': {
        data_dir: data,
        bind_addr: host,
        advertise: { http: host, rpc: host, serf: host },
        server: { enabled: true, bootstrap_expect: 1 },
        client: { enabled: true, servers: [`${host}:4647`], network_interface: 'lo', options: withoutClouds },
        plugin: [{ raw_exec: { config: { enabled: true } } }],
        consul: { address: address(agent) },
      },
    })
    const program =
      'require("http").createServer((_, r) => r.end(require("fs").readFileSync("local/said"))).listen(process.env.NOMAD_PORT_http)'
    const check = (type: string) => `check {
        type = "${type}"
        ${type === 'http' ? 'path = "/"' : ''}
        interval = "1s"
        timeout = "1s"
      }`
    fs.writeFileSync(
      path.join(agentOfNomad.place, 'job.hcl'),
      `job "hello" {
  datacenters = ["dc1"]
  group "hello" {
    network {
      port "http" {}
    }
    service {
      name = "hello"
      port = "http"
      ${check('http')}
      ${check('tcp')}
    }
    update {
      min_healthy_time = "1s"
    }
    task "web" {
      driver = "raw_exec"
      config {
        command = "${process.execPath}"
        args = ["-e", ${JSON.stringify(program)}]
      }
      template {
        destination = "local/said"
        data = "{{ key \\"greeting\\" }} {{ range service \\"db\\" }}{{ .Port }}{{ end }}"
      }
    }
  }
}
`,
    )
    const command = (...args: string[]): Promise<Outcome> =>
      run(`${nomad}/nomad`, args, { cwd: agentOfNomad.place, env: { NOMAD_ADDR: `http://${host}:4646` } })
    await until('a node is ready', async () => (await command('node', 'status')).out.includes('ready'))
    // It waits until the deployment is healthy, as the checks say.
    const job = await command('job', 'run', 'job.hcl')
    t.match(job, { code: 0, out: /successful/ }, job.out + job.err)
    const found = await agent.api('/v1/health/service/hello?passing')
    const [instance] = (await found.json()) as {
      readonly Service: { readonly Address: string; readonly Port: number }
    }[]
    const { Address = '', Port = 0 } = instance?.Service ?? {}
    t.equal(await (await fetch(`http://${Address}:${Port}`)).text(), 'hello 5432')
    t.notMatch(agentOfNomad.output(), /Consul does NOT support/, 'it takes the agent for a Consul of today')
    t.match(await command('job', 'stop', '-purge', 'hello'), { code: 0 })
    await until('its service is gone', async () => !(await names(agent)).includes('hello'))
    await until('it has cleaned up', async () => {
      await command('system', 'gc')
      return !fs.readFileSync('/proc/mounts', 'utf8').includes(data)
    })
  },
)
