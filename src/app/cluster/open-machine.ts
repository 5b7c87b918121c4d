import os from 'node:os'
import { findProtected, isAdvisory, statusReport, type AgentApi, type Agent } from '../../agent/index.js'
import type { Machine, Membership } from '../../cluster/index.js'
import { dnsSettingsOf, machineInterfaces, type NamedAddress } from '../../config/index.js'
import { ManifestReader } from '../../deploy/manifest/index.js'
import { sourceAddress } from '../../lib/net/source-address.js'
import { platform } from '../../lib/platform/index.js'
import type { StartConfig } from '../startup/read-config.js'
import type { ClusterDeps } from './deps.js'
import { AddressWatch, type AddressWatchDeps } from './address-watch.js'

interface MachineDeps
  extends Pick<ClusterDeps, 'problems' | 'closers'>, Pick<AddressWatchDeps, 'history' | 'clock' | 'log'> {
  readonly restartAtNewAddress: () => void
  readonly config: Pick<StartConfig, 'settings' | 'paths' | 'preview'>
}

/** Each is set once it exists. */
export interface RunningParts {
  agent?: Agent
  membership?: Membership
}

/** Starts to watch the machine's addresses, and returns what the agent tells the servers about the machine. */
export function openMachine(deps: MachineDeps, running: RunningParts): Machine {
  const { config, history, clock, problems, closers } = deps
  let hasMoved = false
  const watch = new AddressWatch({
    history,
    clock,
    log: deps.log.child('cluster'),
    settings: config.settings,
    restart: () => {
      hasMoved = true
      deps.restartAtNewAddress()
    },
    addresses: isComplete => (isComplete ? machineInterfaces() : runningAddresses()),
    sourceAddress: () => addressTowardPeers(running.membership, config.settings.nodeName),
    preview: addressChoice => {
      const { mayStart, settings } = config.preview({ addressChoice })
      return mayStart ? settings : undefined
    },
  })
  problems.add(watch.problems)
  closers.own('address watch', watch)
  watch.start()
  const manifests = new ManifestReader(config.settings.nodeName, config.paths, () => {
    const { settings = config.settings, lastReload } = running.agent ?? {}
    return { Running: dnsSettingsOf(settings), AfterRestart: dnsSettingsOf(settings, lastReload?.needsRestart) }
  })
  return {
    bootId: platform.bootId(),
    isAddressLost: () => watch.isLost,
    hasMoved: () => hasMoved,
    statusReport: () => running.agent && statusReport(running.agent),
    findProtected: entries => running.agent && findProtected(running.agent, entries),
    readManifest: () => manifests.read(),
    servicesOf: id => (running.agent === undefined ? [] : servicesOf(running.agent, id)),
  }
}

const runningAddresses = (): readonly NamedAddress[] =>
  Object.entries(os.networkInterfaces()).flatMap(([name, all = []]) => all.map(({ address }) => ({ name, address })))

const maxPeers = 5

/**
 * Returns the local address from which this agent reaches its peers. The peers of a single server are its client
 * agents. If there are no peers, returns the address of the interface with the default route.
 */
async function addressTowardPeers(membership: Membership | undefined, self: string): Promise<string | undefined> {
  if (membership === undefined) return undefined
  const servers = membership.servers().map(({ name, address, ports }) => ({ name, address, port: ports.lan }))
  const peers = [...servers, ...membership.members().filter(({ status }) => status !== 'left')]
    .filter(({ name }) => name !== self)
    .slice(0, maxPeers)
  if (peers.length > 0) return sourceAddress(peers.map(({ address, port }) => ({ host: address, port })))
  return machineInterfaces().find(({ isDefault }) => isDefault === true)?.address
}

/** Another agent may request two lists, which have no `id`: the overrides and the advisory checks. */
function servicesOf(agent: AgentApi, id: string): readonly string[] {
  if (id === '') {
    const advisory = [...agent.checks().values()].filter(isAdvisory)
    return [...agent.overrides().map(({ service }) => service), ...advisory.map(({ serviceName }) => serviceName)]
  }
  const serviceIds = [id, agent.checks().get(id)?.serviceId ?? id]
  return serviceIds.flatMap(one => agent.services().get(one)?.definition.name ?? [])
}
