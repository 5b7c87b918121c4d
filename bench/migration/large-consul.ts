import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import { mapConcurrently } from '../../src/lib/async/map-concurrently.js'
import { chunks } from '../../src/lib/data/chunks.js'
import { anonymousAccessor } from '../../src/model/acl/access.js'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'
import type { Cluster } from '../../test/support/cluster.js'
import { until } from '../../test/support/until.js'
import { rootToken, securedWith } from '../support/secured.js'

export const servicesPerNode = 5

export const putAsRoot = (agent: ClusterAgent, path: string, body?: unknown): Promise<string> =>
  agent.put(`/v1/${path}?token=${rootToken}`, body)

/** Lets DNS, and any request without a token, find all services. */
export async function allowLookups(agent: ClusterAgent): Promise<void> {
  const Rules = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }'
  await until('ACLs are ready', () => putAsRoot(agent, 'acl/policy', { Name: 'dns', Rules }))
  await putAsRoot(agent, `acl/token/${anonymousAccessor}`, { Policies: [{ Name: 'dns' }] })
}

/** The operation that writes the check of an instance. */
export const setCheck = (node: number, service: number, Status: string): object => {
  const ServiceID = `instance-${service}`
  const Output = `HTTP GET /health: 200 OK Output: {"time":${Date.now()}}`
  return {
    Check: {
      Verb: 'set',
      Check: { Node: `node-${node}`, CheckID: `service:${ServiceID}`, Name: 'health', Status, Output, ServiceID },
    },
  }
}

export const setService = (node: number, service: number, Port: number): object => {
  const name = `service-${(node * servicesPerNode + service) % 500}`
  const Service = {
    ID: `instance-${service}`,
    Service: name,
    Port,
    Tags: ['production', 'http'],
    Meta: { version: '1.2.3' },
  }
  return {
    Service: { Verb: 'set', Node: `node-${node}`, Service: { ...Service, Weights: { Passing: 1, Warning: 1 } } },
  }
}

/** Starts a Consul server with ACLs. Its nodes have no agents, so they are no gossip members. */
export async function startLargeConsul(cluster: Cluster, program: string, nodes: number): Promise<ClusterAgent> {
  const settings = {
    ...securedWith({ master: rootToken, agent: rootToken }),
    primary_datacenter: 'dc1',
    disable_update_check: true,
  }
  const consul = await cluster.add({
    name: 'consul',
    role: 'server',
    expect: 1,
    command: [program],
    conf: { 'a.json': settings },
  })
  await allowLookups(await consul.start())
  const operations = Array.from({ length: nodes }, (_, node) => [
    {
      Node: {
        Verb: 'set',
        Node: { ID: randomUUID(), Node: `node-${node}`, Address: `10.1.${node >> 8}.${node & 255}` },
      },
    },
    ...Array.from({ length: servicesPerNode }, (__, service) => [
      setService(node, service, 8000),
      setCheck(node, service, 'passing'),
    ]).flat(),
  ])
  await mapConcurrently([...chunks(operations, 5)], 4, batch => putAsRoot(consul, 'txn', batch.flat()))
  return consul
}

/** Forwards connections to Consul's API, and counts the bytes that it sends. */
export async function countingProxy({ address }: ClusterAgent): Promise<{ url: string; bytes: number }> {
  const proxy = { url: '', bytes: 0 }
  const server = net.createServer({ noDelay: true }, client => {
    const upstream = net.connect({ port: 8500, host: address, noDelay: true })
    upstream.on('data', ({ length }) => (proxy.bytes += length)).on('error', () => client.destroy())
    client
      .on('error', () => upstream.destroy())
      .pipe(upstream)
      .pipe(client)
  })
  await once(server.unref().listen(0, '127.0.0.1'), 'listening')
  proxy.url = `http://127.0.0.1:${(server.address() as net.AddressInfo).port}`
  return proxy
}
