// @requires unshare
import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../support/until.js'
import { tokens, type Deployment } from './deployment.js'
import type { Fault } from './fault.js'

const restartSignal = ({ product }: Deployment): NodeJS.Signals => (product.isConsul === true ? 'SIGTERM' : 'SIGUSR2')

/** Another machine starts with the client agent's node ID and settings, and with its own name and token. */
export const clonedMachine: Fault = {
  name: 'a client agent is cloned',
  impact: ({ client }) => ({ cloned: [client] }),
  inject: async (deployment, { client }) => {
    const original = deployment.agent(client)
    const settings = JSON.parse(fs.readFileSync(path.join(original.conf, 'agent.json'), 'utf8')) as { acl: object }
    const acl = { ...settings.acl, tokens: { agent: tokens.root } }
    const clone = await deployment.cluster.add({
      name: `clone-of-${client}`,
      role: 'client',
      host: deployment.network.hosts.at(-1),
      command: original.command,
      conf: { 'agent.json': { ...settings, acl, service: undefined, templates: undefined } },
    })
    fs.mkdirSync(clone.dataDir)
    fs.copyFileSync(path.join(original.dataDir, 'node-id'), path.join(clone.dataDir, 'node-id'))
    await clone.start()
    return async () => {
      // A clone that cannot leave would stay in the list of members until it has failed.
      await until('the clone can leave', () => deployment.request(client, 'GET', '/v1/catalog/nodes?consistent'))
      await clone.stop()
    }
  },
}

/** The agent has chosen its address itself. A restart at the new address ends the fault for any program. */
export const readdressedMachine: Fault = {
  name: 'a client agent gets a new address',
  impact: ({ client }) => ({ readdressed: [client] }),
  prepare: async (deployment, { client }) => {
    // Consul leaves on SIGTERM, which would end the session before the fault.
    await deployment.stop(client, deployment.product.isConsul === true ? 'crash' : 'SIGUSR2')
    deployment.agent(client).flags = ['-bind=0.0.0.0', '-client=0.0.0.0']
    await deployment.start(client)
    // Consul's checks restart as critical for an interval, which would hide the old address.
    await sleep(3000)
    await until('its instance is healthy', async () => {
      const entries = await deployment.request<{ Node: { Node: string } }[]>(
        client,
        'GET',
        '/v1/health/service/web?passing',
      )
      return entries.some(({ Node }) => Node.Node === client)
    })
  },
  inject: async (deployment, { client }) => {
    await deployment.readdress(client)
    return async () => {
      await deployment.stop(client, restartSignal(deployment))
      deployment.agent(client).flags = []
      await deployment.start(client)
    }
  },
}

/** The agent is stopped for a restart, and from then on sees another boot ID. */
export const rebootedMachine: Fault = {
  name: 'a client agent reboots in 12 s',
  impact: ({ client }) => ({ restarting: [client], rebooted: [client] }),
  seconds: 12,
  inject: async (deployment, { client }) => {
    await deployment.stop(client, restartSignal(deployment))
    deployment.setBootId(client, randomUUID())
    return () => deployment.start(client)
  },
}
