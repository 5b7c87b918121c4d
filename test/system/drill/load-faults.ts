import { setTimeout as sleep } from 'node:timers/promises'
import { killAll } from '../../support/processes.js'
import { WatchingClients } from '../../support/watching-clients.js'
import { tokens } from './deployment.js'
import { servers } from './expectations.js'
import type { Fault, TargetSelector } from './fault.js'

/** Repeats `step` until the returned function is called, which waits for the last one. */
function repeat(step: () => Promise<unknown>): () => Promise<void> {
  const stopped = new AbortController()
  const running = (async () => {
    while (!stopped.signal.aborted) await step()
  })()
  return () => {
    stopped.abort()
    return running
  }
}

/** Pauses stand in for a cgroup, which a container may not be allowed to create. */
export const shortOfCpu: Fault = {
  name: 'all servers run only a fifth of the time',
  impact: () => ({ loaded: servers }),
  inject: deployment => {
    const pids = servers.map(name => deployment.agent(name)).flatMap(({ pid, etcd }) => [pid ?? [], etcd].flat())
    return Promise.resolve(
      repeat(async () => {
        killAll(pids, 'SIGSTOP')
        await sleep(160)
        killAll(pids, 'SIGCONT')
        await sleep(40)
      }),
    )
  },
}

/** One application reads a key on 64 connections as fast as it can. */
export const flood = (name: string, pick: TargetSelector): Fault => ({
  name,
  impact: targets => ({ loaded: pick(targets) }),
  inject: async (deployment, targets) => {
    const addresses = pick(targets).map(one => deployment.agent(one).address)
    const target = `/v1/kv/clock?token=${tokens.root}`
    const clients = await WatchingClients.open(addresses, 64, () => target, ignore)
    return () => {
      clients.close()
      return Promise.resolve()
    }
  },
})

export const flappingService: Fault = {
  name: 'a service with 2,000 watchers changes ten times a second',
  impact: targets => ({ loaded: [targets.leader] }),
  inject: async (deployment, { leader }) => {
    let port = 0
    const target = (index: string): string => `/v1/health/service/flapping?index=${index}&token=${tokens.app}`
    const clients = await WatchingClients.open([deployment.agent(leader).address], 2000, target, ignore)
    const stop = repeat(() => {
      const registration = { Node: 'flapping', Address: '192.0.2.1', Service: { Service: 'flapping', Port: ++port } }
      // Another fault may make writes fail.
      return Promise.all([
        deployment.request(leader, 'PUT', '/v1/catalog/register', registration).catch(ignore),
        sleep(100),
      ])
    })
    return () => {
      clients.close()
      return stop()
    }
  },
}

export const thinLink: Fault = {
  name: 'a client agent reads a large key on 40 connections over a link of 10 Mbit/s',
  impact: () => ({}),
  prepare: async (deployment, { leader }) => {
    await deployment.request(leader, 'PUT', '/v1/kv/large', { text: 'x'.repeat(500_000) })
  },
  inject: async (deployment, { client }) => {
    const restore = await deployment.network.throttle(deployment.host(client), '10mbit')
    const target = `/v1/kv/large?token=${tokens.root}`
    const clients = await WatchingClients.open([deployment.agent(client).address], 40, () => target, ignore)
    return () => {
      clients.close()
      return restore()
    }
  },
}

const ignore = (): void => undefined
