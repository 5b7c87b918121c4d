import fs from 'node:fs'
import https from 'node:https'
import path from 'node:path'
import t, { type Test } from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, type Cluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { muster } from '../../support/muster.js'
import { peerCertificate } from '../../support/peer-certificate.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** A CA and its certificates, created by `muster tls`. */
interface Certificates {
  readonly ca: string
  readonly pairs: Readonly<Record<'server' | 'client' | 'cli', { readonly cert: string; readonly key: string }>>
}

async function createCertificates(t: Test): Promise<Certificates> {
  const cwd = temporaryDirectory(t)
  for (const line of ['ca create', 'cert create -server', 'cert create -client', 'cert create -cli'])
    t.match(await muster(['tls', ...line.split(' ')], { cwd }), { code: 0 }, line)
  const read = (name: string): string => fs.readFileSync(path.join(cwd, `${name}.pem`), 'utf8')
  const pair = (kind: string) => ({ cert: read(`dc1-${kind}-consul-0`), key: read(`dc1-${kind}-consul-0-key`) })
  return {
    ca: read('consul-agent-ca'),
    pairs: { server: pair('server'), client: pair('client'), cli: pair('cli') },
  }
}

/** The paths of an agent's PEM files, which the test replaces while it runs. */
const filesOf = ({ conf }: ClusterAgent) => {
  const pemPath = (name: string): string => path.join(path.dirname(conf), `${name}.pem`)
  return { ca: pemPath('ca'), cert: pemPath('cert'), key: pemPath('key') }
}

async function add(
  cluster: Cluster,
  name: string,
  role: 'server' | 'client',
  issued: Certificates,
): Promise<ClusterAgent> {
  const agent = await cluster.add({ name, role, ...(role === 'server' && { expect: 2 }) })
  const { ca, cert, key } = filesOf(agent)
  fs.writeFileSync(ca, issued.ca)
  fs.writeFileSync(cert, issued.pairs[role].cert)
  fs.writeFileSync(key, issued.pairs[role].key)
  agent.write('tls.json', {
    encrypt: testKeys.one,
    ports: { https: 8501 },
    tls: {
      defaults: { ca_file: ca, cert_file: cert, key_file: key, verify_incoming: true, verify_outgoing: true },
      internal_rpc: { verify_server_hostname: true },
    },
  })
  return agent
}

/** Sends an HTTPS request on a new connection with the CLI certificate, and resolves with the status. */
const httpsStatus = (agent: ClusterAgent, target: string, { ca, pairs }: Certificates): Promise<number | undefined> =>
  new Promise((resolve, reject) => {
    const certificates = { ca, ...pairs.cli, servername: 'localhost' }
    https
      .get({ host: agent.address, port: 8501, path: target, agent: false, ...certificates }, response => {
        response.resume()
        resolve(response.statusCode)
      })
      .on('error', reject)
  })

t.test('the CA and all certificates can be replaced under load without a failed request', async t => {
  const old = await createCertificates(t)
  const renewed = await createCertificates(t)
  const cluster = newCluster(t)
  const servers = await Promise.all(['s1', 's2'].map(name => add(cluster, name, 'server', old)))
  const client = await add(cluster, 'c1', 'client', old)
  const join = servers.map(({ address }) => `-retry-join=${address}`)
  for (const agent of cluster.agents) agent.flags = [...join, '-retry-interval=1s']
  await Promise.all(cluster.agents.map(agent => agent.start()))
  await cluster.waitForMembers({ s1: 'alive', s2: 'alive', c1: 'alive' })

  const agents = [...servers, client]
  let operator = old
  let writes = 0
  let isDone = false
  const load = (async () => {
    while (!isDone) {
      await client.put(`/v1/kv/n${writes}`, String(writes))
      for (const agent of agents) t.equal(await httpsStatus(agent, `/v1/kv/n${writes}`, operator), 200)
      writes++
    }
  })()
  const step = async (change: (agent: ClusterAgent, role: 'server' | 'client') => void): Promise<void> => {
    for (const agent of agents) change(agent, agent === client ? 'client' : 'server')
    const before = writes
    await until('there is load', () => writes > before + 1)
  }
  await step(agent => {
    fs.writeFileSync(filesOf(agent).ca, old.ca + renewed.ca)
  })
  operator = { ca: old.ca + renewed.ca, pairs: renewed.pairs }
  await step((agent, role) => {
    fs.writeFileSync(filesOf(agent).cert, renewed.pairs[role].cert)
  })
  await until('the key mismatch is logged', () => client.output.includes('private key does not match'))
  await step((agent, role) => {
    fs.writeFileSync(filesOf(agent).key, renewed.pairs[role].key)
  })
  await step(agent => {
    fs.writeFileSync(filesOf(agent).ca, renewed.ca)
  })
  for (const port of [8301, 8501])
    for (const { name, address } of servers)
      t.equal((await peerCertificate(address, port))?.toString(), renewed.pairs.server.cert, `${name}:${port}`)
  const late = await add(cluster, 'c2', 'client', renewed)
  late.flags = join
  await late.start()
  await cluster.waitForMembers({ s1: 'alive', s2: 'alive', c1: 'alive', c2: 'alive' })
  isDone = true
  await load
})
