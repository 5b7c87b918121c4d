// Changes of services that do not come from files, and commands that only read.
import { areServersCurrent, localServices, pools, running, serviceNames, stateOf, upgraded } from '../model.js'
import { combinations, hostsOf, type Operation } from '../operation.js'

function setMembership(set: Set<string>, id: string, isMember: boolean): void {
  if (isMember) set.add(id)
  else set.delete(id)
}

export const apiOperations: readonly Operation[] = [
  {
    // If a file declares the ID, this is an override.
    name: 'register',
    weight: 6,
    waits: true,
    // If a file with a denied name took the service back, the catalog would retain the API's version of it.
    choices: model =>
      upgraded(model).flatMap(({ host, allowed = pools.services }) =>
        combinations(
          [host],
          pools.ids,
          pools.services.filter(name => allowed.includes(name)),
        ),
      ),
    apply: (model, host, id, name) => {
      stateOf(model, host).registered.set(id, { name, port: model.serial })
    },
    run: async ({ fleet, after }, host, ID, Name) => {
      const service = { ID, Name, Port: after.serial, Check: { TTL: '1h' } }
      await fleet.machine(host).put('/v1/agent/service/register?replace-existing-checks=true', service)
      if (!stateOf(after, host).failing.has(ID)) await fleet.machine(host).put(`/v1/agent/check/pass/service:${ID}`)
    },
  },
  {
    name: 'deregister',
    weight: 3,
    waits: true,
    choices: model => upgraded(model).flatMap(one => combinations([one.host], localServices(one).keys())),
    apply: (model, host, id) => {
      const { declared, registered, maintenance } = stateOf(model, host)
      if (declared.has(id)) registered.set(id, null)
      else registered.delete(id)
      maintenance.delete(id)
    },
    run: ({ fleet }, host, id) => fleet.machine(host).sh(`muster services deregister -id=${id}`),
  },
  {
    name: 'set-health',
    weight: 6,
    waits: true,
    choices: model =>
      running(model).flatMap(one =>
        [...localServices(one).keys()].map(id => [one.host, id, one.failing.has(id) ? 'pass' : 'fail']),
      ),
    apply: (model, host, id, result) => {
      setMembership(stateOf(model, host).failing, id, result === 'fail')
    },
    run: async ({ fleet, after }, host, id, result) => {
      if (stateOf(after, host).registered.has(id))
        await fleet.machine(host).put(`/v1/agent/check/${result}/service:${id}`)
      else fleet.transcript.add(`${host}$ # from now on, the checks of ${fleet.checkUrl(id)} ${result}`)
    },
  },
  {
    name: 'maint',
    weight: 6,
    waits: true,
    choices: model =>
      running(model).flatMap(one =>
        ['node', ...localServices(one).keys()].map(id => [
          one.host,
          id,
          one.maintenance.has(id) ? 'disable' : 'enable',
        ]),
      ),
    apply: (model, host, id, action) => {
      setMembership(stateOf(model, host).maintenance, id, action === 'enable')
    },
    run: ({ fleet }, host, id, action) =>
      fleet.machine(host).sh(`muster maint -${action}${id === 'node' ? '' : ` -service=${id}`}`),
  },
  {
    // The rules search the output for secrets, and the client agents for the management token.
    name: 'inspect',
    weight: 3,
    choices: model => (areServersCurrent(model) ? combinations(hostsOf(upgraded(model)), serviceNames) : []),
    run: async ({ fleet }, host, name) => {
      for (const command of ['doctor', 'plan', 'services']) await fleet.machine(host).attempt(`muster ${command}`)
      for (const command of ['status', 'changes', `explain ${name}`]) await fleet.operate(`muster ${command} || true`)
    },
  },
]
