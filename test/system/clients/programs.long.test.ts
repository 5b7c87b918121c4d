import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { consulVersionNames, consulVersions } from '../../../src/consul-version.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { folderWith } from '../../support/conda.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { run, type RunResult } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'
import { address, call, management, securedClient } from './secured-client.js'

// Programs that were written for Consul, as their makers release them, with nothing but a client agent's address and a
// token. Their update checks and cloud fingerprinters are off, so they contact nothing else.

interface Program {
  readonly directory: string
  output(): string
  kill(): Promise<void>
}

const offline = { CHECKPOINT_DISABLE: '1' }

/** Starts a program in a temporary directory. The teardown kills it. */
function start(
  t: Test,
  program: string,
  args: readonly string[],
  files: Readonly<Record<string, unknown>>,
  env: Readonly<Record<string, string>> = {},
): Program {
  const directory = temporaryDirectory(t)
  // JSON is valid as YAML and as HCL.
  for (const [name, content] of Object.entries(files))
    fs.writeFileSync(path.join(directory, name), JSON.stringify(content))
  const child = spawn(program, args, {
    cwd: directory,
    env: { ...process.env, ...offline, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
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
  return { directory, output: () => output, kill }
}

const names = async (agent: ClusterAgent): Promise<readonly string[]> =>
  Object.keys(await call(agent, '/v1/catalog/services'))
const put = (agent: ClusterAgent, key: string, body: string): Promise<unknown> => call(agent, `/v1/kv/${key}`, body)
const tokenWith = async (agent: ClusterAgent, grants: object): Promise<string> =>
  (await call<{ readonly SecretID: string }>(agent, '/v1/acl/token', grants)).SecretID

const traefik = await folderWith('traefik', ['traefik'])
async function traefikCase(t: Test, agent: ClusterAgent): Promise<void> {
  const one = await startWebServer(t)
  const other = await startWebServer(t)
  other.body = 'other'
  // Traefik watches only service names and tags, so the port is in a tag too.
  const web = (port: number) => ({
    service: { name: 'web', address: '127.0.0.1', port, tags: ['traefik.enable=true', `at-${port}`] },
  })
  agent.write('web.json', web(one.port))
  const token = await tokenWith(agent, { Policies: [{ Name: 'builtin/global-read-only' }] })
  const host = await loopbackAddress()
  const endpoint = { address: address(agent), scheme: 'http', token }
  start(t, `${traefik}/traefik`, ['--configFile=traefik.yml'], {
    'traefik.yml': {
      global: { checkNewVersion: false, sendAnonymousUsage: false },
      entryPoints: { web: { address: `${host}:80` } },
      providers: {
        consulCatalog: { watch: true, exposedByDefault: false, defaultRule: 'Host(`web.test`)', endpoint },
        consul: { rootKey: 'traefik', endpoints: [address(agent)], token },
      },
    },
  })
  const fetchVia = async (name: string): Promise<string> =>
    (await run('curl', ['-s', '--noproxy', '*', '-H', `Host: ${name}`, `http://${host}`])).out
  await until('a declared service is reached', async () => (await fetchVia('web.test')) === 'ok')
  agent.write('web.json', web(other.port))
  await until('Traefik uses the new port', async () => (await fetchVia('web.test')) === 'other')
  await put(agent, 'traefik/http/routers/r/rule', 'Host(`kv.test`)')
  await put(agent, 'traefik/http/routers/r/service', 's')
  await put(agent, 'traefik/http/services/s/loadbalancer/servers/0/url', `http://127.0.0.1:${one.port}`)
  await until('Traefik uses the route from the KV store', async () => (await fetchVia('kv.test')) === 'ok')
}

const vault = await folderWith('vault', ['vault'])
async function vaultCase(t: Test, agent: ClusterAgent): Promise<void> {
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
  const command = (url: string, ...args: string[]): Promise<RunResult> =>
    run(`${vault}/vault`, args, { env: { ...offline, VAULT_ADDR: url, VAULT_TOKEN: token } })
  const init = ['operator', 'init', '-key-shares=1', '-key-threshold=1', '-format=json']
  const { out } = await until('Vault is initialized', async () => {
    const outcome = await command(first.url, ...init)
    return outcome.code === 0 && outcome
  })
  const made = JSON.parse(out) as { readonly unseal_keys_b64: readonly string[]; readonly root_token: string }
  token = made.root_token
  const active = async (url: string): Promise<boolean> => (await command(url, 'status')).out.includes('active')
  await command(first.url, 'operator', 'unseal', made.unseal_keys_b64[0] ?? '')
  await until('the first Vault is active', () => active(first.url))
  await until('the second Vault is unsealed', async () => {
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
  const self = (): Promise<unknown> => call(agent, '/v1/acl/token/self', undefined, lent.out)
  t.match(await self(), { Policies: [{ Name: 'global-management' }] })
  t.match(await command(first.url, 'lease', 'revoke', '-sync', '-prefix', 'consul/creds'), { code: 0 })
  await t.rejects(self(), /403 ACL not found/)
  await first.kill()
  await until('the second Vault is active', () => active(second.url))
  t.match(await command(second.url, 'kv', 'get', '-field=b', 'kv/a'), { out: /^c/ })
}

const nomad = await folderWith('nomad', ['nomad'])
/** Nomad's cloud fingerprinters query metadata services, and fail its start if `AWS_CA_BUNDLE` is set. */
const nomadOptions = {
  'fingerprint.denylist': 'env_aws,env_gce,env_azure,env_digitalocean',
  'driver.allowlist': 'raw_exec',
}

const helloProgram =
  'require("http").createServer((_, r) => r.end(require("fs").readFileSync("local/said"))).listen(process.env.NOMAD_PORT_http)'
const nomadCheck = (type: string): string => `check {
        type = "${type}"
        ${type === 'http' ? 'path = "/"' : ''}
        interval = "1s"
        timeout = "1s"
      }`
const helloJob = `job "hello" {
  datacenters = ["dc1"]
  group "hello" {
    network {
      port "http" {}
    }
    service {
      name = "hello"
      port = "http"
      ${nomadCheck('http')}
      ${nomadCheck('tcp')}
    }
    update {
      min_healthy_time = "1s"
    }
    task "web" {
      driver = "raw_exec"
      consul {}
      config {
        command = "${process.execPath}"
        args = ["-e", ${JSON.stringify(helloProgram)}]
      }
      template {
        destination = "local/said"
        data = "{{ key \\"greeting\\" }} {{ range service \\"db\\" }}{{ .Port }}{{ end }}"
      }
    }
  }
}
`

async function nomadCase(t: Test, agent: ClusterAgent, reported: string): Promise<void> {
  agent.write('db.json', { service: { name: 'db', port: 5432 } })
  await put(agent, 'greeting', 'hello')
  const host = await loopbackAddress()
  const data = temporaryDirectory(t)
  const identity = { aud: ['consul.io'], ttl: '1h' }
  const TemplatedPolicies = [{ TemplateName: 'builtin/nomad-server' }, { TemplateName: 'builtin/nomad-client' }]
  const token = await tokenWith(agent, { TemplatedPolicies })
  const agentOfNomad = start(t, `${nomad}/nomad`, ['agent', '-config=nomad.json'], {
    'nomad.json': {
      data_dir: data,
      bind_addr: host,
      disable_update_check: true,
      advertise: { http: host, rpc: host, serf: host },
      server: { enabled: true, bootstrap_expect: 1 },
      client: { enabled: true, servers: [`${host}:4647`], network_interface: 'lo', options: nomadOptions },
      plugin: [{ raw_exec: { config: { enabled: true } } }],
      consul: { address: address(agent), token, service_identity: identity, task_identity: identity },
    },
  })
  fs.writeFileSync(path.join(agentOfNomad.directory, 'job.hcl'), helloJob)
  const env = {
    ...offline,
    NOMAD_ADDR: `http://${host}:4646`,
    CONSUL_HTTP_ADDR: address(agent),
    CONSUL_HTTP_TOKEN: management,
  }
  const command = (...args: string[]): Promise<RunResult> =>
    run(`${nomad}/nomad`, args, { cwd: agentOfNomad.directory, env })
  await until('a node is ready', async () => (await command('node', 'status')).out.includes('ready'))
  t.match((await command('node', 'status', '-self', '-verbose')).out, new RegExp(`consul.version += ${reported}`))
  const setup = await command('setup', 'consul', '-y', `-jwks-url=http://${host}:4646/.well-known/jwks.json`)
  t.equal(setup.code, 0, setup.out + setup.err)
  // The command waits until the job's checks pass.
  const job = await command('job', 'run', 'job.hcl')
  t.match(job, { code: 0, out: /successful/ }, job.out + job.err)
  const logins = () => call<readonly object[]>(agent, '/v1/acl/tokens?authmethod=nomad-workloads')
  t.equal((await logins()).length, 2, 'the service and the task have logged in with their identities')
  t.match(await call(agent, '/v1/acl/tokens?servicename=hello'), [{ AuthMethod: 'nomad-workloads' }])
  const [instance] = await call<{ readonly Service: { readonly Address: string; readonly Port: number } }[]>(
    agent,
    '/v1/health/service/hello?passing',
  )
  const { Address = '', Port = 0 } = instance?.Service ?? {}
  t.equal(await (await fetch(`http://${Address}:${Port}`)).text(), 'hello 5432')
  t.notMatch(agentOfNomad.output(), /Consul does NOT support/, 'Nomad detects a current Consul')
  t.match(await command('job', 'stop', '-purge', 'hello'), { code: 0 })
  await until("the job's service is gone", async () => !(await names(agent)).includes('hello'))
  await until('Nomad has removed its mounts and tokens', async () => {
    await command('system', 'gc')
    return !fs.readFileSync('/proc/mounts', 'utf8').includes(data) && (await logins()).length === 0
  })
}

const rabbitmq = await folderWith('rabbitmq', ['rabbitmq-server', 'rabbitmqctl', 'epmd'], ['rabbitmq-server'])
async function rabbitmqCase(t: Test, agent: ClusterAgent): Promise<void> {
  const home = temporaryDirectory(t)
  fs.writeFileSync(path.join(home, 'plugins'), '[rabbitmq_peer_discovery_consul].')
  fs.writeFileSync(path.join(home, '.erlang.cookie'), 'test', { mode: 0o400 })
  // Erlang's port mapper and the nodes listen on 127.0.0.1 only.
  const env = {
    PATH: `${rabbitmq}:${process.env.PATH}`,
    HOME: home,
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: '14369',
    ERL_FLAGS: '-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
  }
  start(t, `${rabbitmq}/epmd`, [], {}, env)
  const passing = async (): Promise<number> =>
    (await call<unknown[]>(agent, '/v1/health/service/rabbitmq?passing')).length
  const nodes: Program[] = []
  for (const [at, name] of ['one', 'two'].entries()) {
    const consul = { host: agent.address, acl_token: management, svc_id: name, svc_ttl: 10 }
    const lines = Object.entries(consul).map(([key, value]) => `cluster_formation.consul.${key} = ${value}\n`)
    const config = path.join(home, `${name}.conf`)
    fs.writeFileSync(
      config,
      `listeners.tcp = none\ncluster_formation.peer_discovery_backend = consul\n${lines.join('')}`,
    )
    const own = {
      // The start script then replaces itself with the server.
      RUNNING_UNDER_SYSTEMD: 'true',
      RABBITMQ_NODENAME: `${name}@localhost`,
      RABBITMQ_DIST_PORT: String(14370 + at),
      RABBITMQ_CONFIG_FILE: config,
      RABBITMQ_ENABLED_PLUGINS_FILE: path.join(home, 'plugins'),
      RABBITMQ_MNESIA_BASE: home,
      RABBITMQ_LOG_BASE: home,
    }
    const node = start(t, `${rabbitmq}/rabbitmq-server`, [], {}, { ...env, ...own })
    nodes.push(node)
    await until(`${name} has started`, () => node.output().includes('completed with'))
    await until(`${name} is registered`, async () => (await passing()) === nodes.length)
  }
  const args = ['-n', 'one@localhost', 'cluster_status', '--formatter=json']
  const { out } = await run(`${rabbitmq}/rabbitmqctl`, args, { env })
  t.strictSame((JSON.parse(out) as { running_nodes: string[] }).running_nodes.sort(), [
    'one@localhost',
    'two@localhost',
  ])
  await nodes[1]?.kill()
  await until('the TTL of the killed node has expired', async () => (await passing()) === 1)
}

/** Debian's build, which may be on the PATH, has no `consul_sd_configs`. */
const prometheus = await folderWith('prometheus', ['prometheus', '../conda-meta'], ['prometheus'])
async function prometheusCase(t: Test, agent: ClusterAgent): Promise<void> {
  const host = await loopbackAddress()
  const web = await loopbackAddress()
  const discovery = { server: address(agent), token: management, services: ['scraped'], refresh_interval: '1s' }
  const config = { scrape_configs: [{ job_name: 'found', consul_sd_configs: [discovery] }] }
  start(
    t,
    `${prometheus}/prometheus`,
    ['--config.file=config.yml', '--storage.tsdb.path=data', `--web.listen-address=${web}:19090`],
    { 'config.yml': config },
  )
  const hasTarget = async (): Promise<boolean> =>
    (await (await fetch(`http://${web}:19090/api/v1/targets`)).text()).includes(`"instance":"${host}:19100"`)
  await call(agent, '/v1/catalog/register', {
    Node: 'outside',
    Address: host,
    Service: { Service: 'scraped', Port: 19100 },
  })
  t.ok(await until('the instance is a target', hasTarget))
  await call(agent, '/v1/catalog/deregister', { Node: 'outside' })
  t.ok(await until('the target is gone', async () => !(await hasTarget())))
}

const skipNomad = (nomad === undefined || process.getuid?.() !== 0) && 'requires Nomad and root'

for (const version of consulVersionNames)
  void t.test(`programs built for Consul can use a client agent with ACLs, consul_version ${version}`, async t => {
    const agent = await securedClient(t, version)
    await t.test('Traefik builds its routes from service tags and KV entries', { skip: traefik === undefined }, t =>
      traefikCase(t, agent),
    )
    await t.test(
      'Vault uses muster to store secrets, elect its active node and issue ACL tokens',
      { skip: vault === undefined },
      t => vaultCase(t, agent),
    )
    await t.test('RabbitMQ nodes form a cluster by Consul peer discovery', { skip: rabbitmq === undefined }, t =>
      rabbitmqCase(t, agent),
    )
    await t.test('Prometheus discovers scrape targets in the catalog', { skip: prometheus === undefined }, t =>
      prometheusCase(t, agent),
    )
    await t.test('Nomad runs a job with workload identities, checks and a template', { skip: skipNomad }, t =>
      nomadCase(t, agent, consulVersions[version].reported),
    )
  })
