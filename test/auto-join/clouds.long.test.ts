// @requires moto_server unshare
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import { signedHeaders } from '../../src/auto-join/providers/aws-auth.js'
import { testCa, writePem } from '../support/test-ca.js'
import { newCluster } from '../support/cluster.js'
import { issueCertificate } from '../support/issue-certificate.js'
import { startKubeApiServer } from '../support/kube-apiserver.js'
import { isListening } from '../support/listening.js'
import { loopbackAddress } from '../support/loopback-address.js'
import type { AgentHost } from '../support/agent-host.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'
import { startCloudMock, type CloudMock } from './cloud-mock.js'
import { runLookup, scriptEntry } from './lookups.js'

/** Starts moto with a user that may describe instances. `authenticate` makes it check signatures and permissions. */
async function startMoto(t: Test, { env }: CloudMock) {
  const address = await loopbackAddress()
  const moto = spawn('moto_server', ['-H', address, '-p', '5000'], { stdio: 'ignore', env: { ...process.env, ...env } })
  t.teardown(() => moto.kill('SIGKILL'))
  await until('moto listens', () => isListening(address, 5000))
  const url = new URL(`http://${address}:5000`)
  const call = async (service: string, form: Record<string, string>): Promise<(element: string) => string> => {
    const body = new URLSearchParams({ Version: service === 'ec2' ? '2016-11-15' : '2010-05-08', ...form }).toString()
    const credentials = { id: 'a', secret: 'a' }
    const headers = signedHeaders({ url, body, service, credentials, region: 'eu-west-1', now: new Date() })
    const response = await fetch(url, { method: 'POST', headers, body })
    const xml = await response.text()
    if (!response.ok) throw new Error(xml)
    return element => new RegExp(`<${element}>([^<]*)`).exec(xml)?.[1] ?? ''
  }
  const Statement = [{ Effect: 'Allow', Action: 'ec2:DescribeInstances', Resource: '*' }]
  const policy = { PolicyName: 'join', PolicyDocument: JSON.stringify({ Version: '2012-10-17', Statement }) }
  await call('iam', { Action: 'CreateUser', UserName: 'muster' })
  await call('iam', { Action: 'PutUserPolicy', UserName: 'muster', ...policy })
  const key = await call('iam', { Action: 'CreateAccessKey', UserName: 'muster' })
  const run = async (PrivateIpAddress: string, role: string): Promise<string> => {
    const tag = 'TagSpecification.1'
    const tags = { [`${tag}.ResourceType`]: 'instance', [`${tag}.Tag.1.Key`]: 'role', [`${tag}.Tag.1.Value`]: role }
    const form = { Action: 'RunInstances', ImageId: 'ami-12c6146b', MinCount: '1', MaxCount: '1', PrivateIpAddress }
    return (await call('ec2', { ...form, ...tags }))('instanceId')
  }
  return {
    entry: `provider=aws tag_key=role tag_value="muster server" endpoint=${url.origin}`,
    keys: { AccessKeyId: key('AccessKeyId'), SecretAccessKey: key('SecretAccessKey') },
    run,
    stop: (id: string) => call('ec2', { 'Action': 'StopInstances', 'InstanceId.1': id }),
    authenticate: () => fetch(new URL('/moto-api/reset-auth', url), { method: 'POST', body: '0' }),
  }
}

/** A loopback address whose programs see the result of a shell command that mounts something. */
const hostWithMount = async (mount: string): Promise<AgentHost> => ({
  address: await loopbackAddress(),
  command: (program, args) => ['unshare', ['--mount', 'sh', '-c', `${mount} && exec "$@"`, 'sh', program, ...args]],
})

void t.test('the AWS emulator moto accepts the request signature, and auto-join filters by tag and state', async t => {
  const mock = await startCloudMock(t)
  const moto = await startMoto(t, mock)
  await moto.run('10.0.0.1', 'muster server')
  await moto.run('10.0.0.2', 'web')
  await moto.stop(await moto.run('10.0.0.3', 'muster server'))
  await moto.authenticate()
  mock.role = moto.keys
  t.strictSame(await runLookup(t, moto.entry, mock.env), ['10.0.0.1'])
  t.equal((await runLookup(t, `${moto.entry} addr_type=public_v4`, mock.env)).length, 1)
  const wrong = `${moto.entry} access_key_id=${moto.keys.AccessKeyId} secret_access_key=wrong`
  await t.rejects(runLookup(t, wrong, mock.env), { message: /status 40[13]: ./ })
})

void t.test('servers form a cluster by EC2 tag auto-join, and agents find them again at new addresses', async t => {
  const mock = await startCloudMock(t)
  const cluster = newCluster(t)
  const moto = await startMoto(t, mock)
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: 'root', default: 'root' } }
  const encrypt = Buffer.alloc(32, 1).toString('base64')
  const plan = { env: mock.env, conf: { 'a.json': { retry_join: [moto.entry], retry_interval: '2s', acl, encrypt } } }
  for (const name of ['s1', 's2', 's3']) await cluster.add({ name, role: 'server', expect: 3, ...plan })
  const running = await cluster.add({ name: 'c1', role: 'client', ...plan })
  const restarted = await cluster.add({ name: 'c2', role: 'client', ...plan })
  // With ACLs, `start` waits for the cluster.
  const started = Promise.all(cluster.agents.map(agent => agent.start()))
  await until('the lookup fails', () => cluster.servers[0]?.output.includes('provider=aws: no addresses were found'))
  const instances = await Promise.all(cluster.servers.map(({ address }) => moto.run(address, 'muster server')))
  await started
  const everyone = { s1: 'alive', s2: 'alive', s3: 'alive', c1: 'alive', c2: 'alive' } as const
  await cluster.waitForMembers(everyone)
  for (const server of cluster.servers)
    await until('all servers are voters', async () => (await server.get<string[]>('/v1/status/peers')).length === 3)
  await running.put('/v1/kv/a', 'b')

  await Promise.all([restarted, ...cluster.servers].map(agent => agent.crash()))
  for (const id of instances) await moto.stop(id)
  for (const server of cluster.servers) server.host = { ...server.host, address: await loopbackAddress() }
  const moved = Promise.all(cluster.servers.map(server => server.start()))
  for (const { address } of cluster.servers) await moto.run(address, 'muster server')
  await moved
  const reads = (agent: typeof running) =>
    until(`${agent.name} reads`, async () => (await (await agent.api('/v1/kv/a?raw&consistent')).text()) === 'b')
  t.ok(await reads(running))
  await running.crash()
  t.ok(await reads(await restarted.start()))
})

void t.test('agents in pods find each other through the Kubernetes API, also after the token rotates', async t => {
  const kube = await startKubeApiServer(t)
  const cluster = newCluster(t)
  const directory = temporaryDirectory(t)
  const account = path.join(directory, 'secrets/kubernetes.io/serviceaccount')
  fs.mkdirSync(account, { recursive: true })
  fs.copyFileSync(kube.caFile, path.join(account, 'ca.crt'))
  const [core, rbac] = ['/api/v1', '/apis/rbac.authorization.k8s.io/v1'].map(api => `${api}/namespaces/default`)
  const mountToken = async (name: string): Promise<void> => {
    await kube.call('POST', `${core}/serviceaccounts`, { metadata: { name } })
    const response = await kube.call('POST', `${core}/serviceaccounts/${name}/token`, { spec: {} })
    fs.writeFileSync(path.join(account, 'token'), (response as { status: { token: string } }).status.token)
  }
  const metadata = { name: 'muster' }
  await kube.call('POST', `${rbac}/roles`, {
    metadata,
    rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['list'] }],
  })
  const subjects = [{ kind: 'ServiceAccount', name: 'muster', namespace: 'default' }]
  await kube.call('POST', `${rbac}/rolebindings`, { metadata, subjects, roleRef: { kind: 'Role', name: 'muster' } })
  await mountToken('powerless')

  const addPod = async (name: string, app: string, status?: object): Promise<void> => {
    const annotations = { 'consul.hashicorp.com/auto-join-port': 'lan' }
    const containers = [{ name: 'a', image: 'a', ports: [{ name: 'lan', containerPort: 7301 }] }]
    await kube.call('POST', `${core}/pods`, { metadata: { name, labels: { app }, annotations }, spec: { containers } })
    if (status) await kube.call('PATCH', `${core}/pods/${name}/status`, { status })
  }
  // These fill the first page.
  for (let number = 0; number < 250; number++) await addPod(`pending-${number}`, 'muster')
  await addPod('web', 'web', { phase: 'Running', podIP: '127.0.0.9' })
  const env = { KUBERNETES_SERVICE_HOST: new URL(kube.url).hostname, KUBERNETES_SERVICE_PORT: '6443' }
  const flags = ['-retry-join=provider=k8s label_selector="app=muster"', '-retry-interval=1s', '-log-level=debug']
  const host = () => hostWithMount(`mount --bind ${directory} /var/run`)
  for (const name of ['s1', 's2'])
    await cluster.add({
      name,
      role: 'server',
      expect: 2,
      env,
      host: await host(),
      flags: [...flags, '-serf-lan-port=7301'],
    })
  const client = await cluster.add({ name: 'c1', role: 'client', env, host: await host(), flags })
  await Promise.all(cluster.agents.map(agent => agent.start()))
  const allReport = (pattern: RegExp) =>
    Promise.all(
      cluster.agents.map(agent =>
        until(`${agent.name} reports ${pattern.source}`, async () =>
          pattern.test(JSON.stringify(await agent.get('/v1/agent/problems'))),
        ),
      ),
    )
  await allReport(/"no-(leader|servers)".*provider=k8s: .*status 403: pods is forbidden/)
  await mountToken('muster')
  await allReport(/pods match, but none is running and ready/)
  for (const { name, address } of cluster.servers) await addPod(name, 'muster', { phase: 'Running', podIP: address })
  await cluster.waitForMembers({ s1: 'alive', s2: 'alive', c1: 'alive' })
  t.notMatch(client.output, '127.0.0.9')
})

void t.test("an agent in a pod trusts a cluster's CA that is an intermediate one", async t => {
  const cluster = newCluster(t)
  const directory = temporaryDirectory(t)
  const account = path.join(directory, 'secrets/kubernetes.io/serviceaccount')
  fs.mkdirSync(account, { recursive: true })
  issueCertificate(account, 'company')
  issueCertificate(account, 'ca', 'company')
  issueCertificate(account, 'api', 'ca', false)
  fs.renameSync(path.join(account, 'ca.pem'), path.join(account, 'ca.crt'))
  fs.writeFileSync(path.join(account, 'token'), 'token')
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1 })).start()
  const [cert, key] = ['api.pem', 'api.key'].map(name => fs.readFileSync(path.join(account, name)))
  const api = createServer({ cert, key }, (_request, response) => {
    response.end(JSON.stringify({ items: [{ status: { phase: 'Running', podIP: server.address } }] }))
  }).listen(0, '127.0.0.1')
  t.teardown(() => api.close())
  await once(api, 'listening')
  const env = {
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: `${(api.address() as AddressInfo).port}`,
  }
  const host = await hostWithMount(`mount --bind ${directory} /var/run`)
  await (await cluster.add({ name: 'c1', role: 'client', env, host, flags: ['-retry-join=provider=k8s'] })).start()
  await t.resolves(cluster.waitForMembers({ s1: 'alive', c1: 'alive' }))
})

void t.test('a server finds and joins another datacenter through DNS SRV records in retry_join_wan', async t => {
  const cluster = newCluster(t)
  const resolvConf = path.join(temporaryDirectory(t), 'resolv.conf')
  const conf = { 'a.json': { ports: { dns: 53 }, service: { name: 'wan', port: 8302 } } }
  const first = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf })).start()
  fs.writeFileSync(resolvConf, `nameserver ${first.address}\n`)
  const flags = ['-datacenter=dc2', '-retry-join-wan=provider=srv service=wan domain=service.consul']
  const host = await hostWithMount(`mount --bind ${resolvConf} /etc/resolv.conf`)
  await (await cluster.add({ name: 's2', role: 'server', expect: 1, host, flags })).start()
  t.ok(await until('dc2 is listed', async () => (await first.get<string[]>('/v1/catalog/datacenters')).includes('dc2')))
})

void t.test('a client agent gets its auto_encrypt certificate even if auto-join also finds non-servers', async t => {
  const cluster = newCluster(t)
  const testRoot = testCa()
  const mock = await startCloudMock(t)
  const { ca, cert, key } = writePem(temporaryDirectory(t), {
    ca: testRoot.ca,
    ...testRoot.sign('server.dc1.consul'),
  })
  const tls = { ca_file: ca, verify_outgoing: true, verify_server_hostname: true }
  const own = { cert_file: cert, key_file: key, verify_incoming: true, encrypt: Buffer.alloc(32, 1).toString('base64') }
  const conf = { 'a.json': { ...tls, ...own, auto_encrypt: { allow_tls: true } } }
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf })).start()
  const other = new URL(mock.url).host
  const retry_join = [other, scriptEntry(t, `echo ${other} 127.0.0.9 ${server.address}`).entry]
  await (
    await cluster.add({
      name: 'c1',
      role: 'client',
      conf: { 'a.json': { ...tls, retry_join, auto_encrypt: { tls: true } } },
    })
  ).start()
  await t.resolves(cluster.waitForMembers({ s1: 'alive', c1: 'alive' }))
})

void t.test('an auto-join lookup times out if the cloud metadata service or the exec= program hangs', async t => {
  const mock = await startCloudMock(t)
  mock.api = () => 'hang'
  const entry = `provider=aws tag_key=a tag_value=b endpoint=${mock.url}`
  await Promise.all([
    t.rejects(runLookup(t, entry, mock.env), { message: /hop limit of 2.*no response within 10 s/ }),
    t.rejects(runLookup(t, 'exec=sleep 600'), { message: /did not finish within 30 s/ }),
  ])
})
