import os from 'node:os'
import { statusReport, type AgentApi } from '../../agent/index.js'
import type { Machine } from '../../cluster/index.js'
import { machineInterfaces } from '../../config/index.js'
import { platform } from '../../lib/platform/index.js'
import type { StartConfig } from '../lifecycle/read-config.js'
import type { RoleDeps } from '../roles/role.js'
import { AddressWatch, type AddressWatchDeps } from './address-watch.js'

interface MachineDeps
  extends Pick<RoleDeps, 'problems' | 'closers'>, Pick<AddressWatchDeps, 'history' | 'clock' | 'log'> {
  /** Returns undefined until the agent exists. */
  readonly agent: () => AgentApi | undefined
  readonly restartAtNewAddress: () => void
  readonly config: Pick<StartConfig, 'settings' | 'preview'>
}

/** Starts to watch the machine's addresses, and returns what the agent tells the servers about the machine. */
export function openMachine({ config, agent, problems, closers, ...deps }: MachineDeps): Machine {
  const watch = new AddressWatch({
    ...deps,
    log: deps.log.child('cluster'),
    settings: config.settings,
    restart: deps.restartAtNewAddress,
    addresses: isComplete =>
      (isComplete ? machineInterfaces() : Object.values(os.networkInterfaces()).flatMap(one => one ?? [])).map(
        ({ address }) => address,
      ),
    preview: () => {
      const { mayStart, settings } = config.preview()
      return mayStart ? settings : undefined
    },
  })
  problems.add(watch.problems)
  closers.add('address watch', () => {
    watch.close()
  })
  watch.start()
  return {
    bootId: platform.bootId(),
    isAddressLost: () => watch.isLost,
    statusReport: () => {
      const running = agent()
      return running && statusReport(running)
    },
    servicesOf: id => {
      const running = agent()
      return running === undefined ? [] : servicesOf(running, id)
    },
  }
}

/** The only list that another agent may request is that of the overrides. */
function servicesOf(agent: AgentApi, id: string): readonly string[] {
  if (id === '') return agent.overrides().map(({ service }) => service)
  const serviceIds = [id, agent.checks().get(id)?.serviceId ?? id]
  return serviceIds.flatMap(one => agent.services().get(one)?.definition.name ?? [])
}
