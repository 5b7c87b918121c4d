// An application fills etcd's quota.
import { until } from '../../../support/until.js'
import { areServersCurrent, running, stateOf } from '../model.js'
import type { Context, Operation } from '../operation.js'
import { agentDifferences } from '../rules/state.js'

const value = 'x'.repeat(500_000)

async function fill({ fleet }: Context): Promise<void> {
  const host = fleet.operatorHost
  const init = { method: 'PUT', headers: { 'x-consul-token': fleet.managementToken }, body: value }
  fleet.transcript.add(`${host}$ # write values of 500 KB below ballast/ until the servers reject one`)
  let count = 0
  await until('the quota is full', async () => {
    for (;;) {
      const response = await fleet.machine(host).agent.api(`/v1/kv/ballast/${count++}`, init)
      const body = await response.text()
      if (!response.ok) return body.includes('has reached its quota')
    }
  })
}

export const quotaOperations: readonly Operation[] = [
  {
    // While the quota is full, the node enters or leaves maintenance mode. Then the operator deletes the keys.
    name: 'fill-quota',
    weight: 1,
    waits: true,
    choices: model =>
      areServersCurrent(model)
        ? running(model).map(({ host, maintenance }) => [host, maintenance.has('node') ? 'disable' : 'enable'])
        : [],
    apply: (model, host, action) => {
      const { maintenance } = stateOf(model, host)
      if (action === 'enable') maintenance.add('node')
      else maintenance.delete('node')
    },
    run: async (context, host, action) => {
      const { fleet, after } = context
      await fill(context)
      await fleet.machine(host).sh(`muster maint -${action}`)
      await until('all agents serve the change while the quota is full', async () => {
        const found = await agentDifferences(fleet, after)
        if (found.length > 0) throw new Error(found.join('; '))
        return true
      })
      await fleet.operate('muster kv delete -recurse ballast/')
      // A step that follows at once must find room for its keys.
      for (const server of running(after, 'server'))
        await until(`${server.host} has room again`, async () => {
          const problems = await fleet.get<{ Code: string }[]>('/v1/agent/problems', server.host)
          return !problems.some(({ Code }) => Code.startsWith('etcd-'))
        })
    },
  },
]
