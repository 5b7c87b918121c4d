// @requires rsync
// The copy and the wait of a deployment, for one machine.
import {
  areRunningServersCurrent,
  expectedProblems,
  healthyInstances,
  instances,
  pools,
  readFiles,
  serviceNames,
  stateOf,
  upgraded,
  type MachineState,
} from '../model.js'
import { combinations, hostsOf, type Context, type Operation } from '../operation.js'
import { filesOf, serviceFile } from '../procedures.js'
import { differences } from '../rules/state.js'
import { undeclare } from './files.js'
import { restart, restartAgent } from './machines.js'

const rsync = 'rsync --recursive --copy-links --checksum --perms --chmod=a+rX,go-w'

const nextFile = (file = ''): string => pools.files[(pools.files.indexOf(file) + 1) % pools.files.length] ?? ''

/** Each commit changes every service file, so it repairs all of them and ends all overrides. */
const commits: Readonly<Record<string, (machine: MachineState, serial: number) => void>> = {
  edit: ({ declared }, serial) => {
    const added = pools.ids.find(id => !declared.has(id))
    if (added !== undefined)
      declared.set(added, { name: added, port: 0, file: nextFile([...declared.values()].at(-1)?.file) })
    for (const [id, service] of declared)
      declared.set(id, { ...service, port: serial + 10_000 * pools.ids.indexOf(id) })
  },
  move: ({ declared }) => {
    for (const [id, service] of declared) declared.set(id, { ...service, file: nextFile(service.file) })
  },
  delete: machine => {
    for (const id of machine.declared.keys()) undeclare(machine, id)
  },
}

async function prepare(context: Context, host: string): Promise<void> {
  const machine = context.fleet.machine(host)
  await machine.sh('install -d -m 750 deploy')
  machine.agent.flags = [`-config-dir=${machine.path('deploy')}`]
  await restartAgent(context, host)
  for (const file of filesOf(stateOf(context.before, host))) await machine.sh(`mv conf/${file} deploy`)
}

async function mirror({ fleet, after }: Context, host: string): Promise<void> {
  const machine = fleet.machine(host)
  const state = stateOf(after, host)
  await machine.sh(`rm -rf tree; mkdir tree; echo {} > tree/empty.json5; echo ${state.revision} > tree/REVISION`)
  for (const file of filesOf(state)) await machine.write(`tree/${file}`, serviceFile(fleet, state, file))
  await machine.sh(': > deploy/REVISION')
  await machine.sh(`${rsync} --delay-updates --delete-delay --exclude=/REVISION tree/ deploy/`)
  await machine.sh(`${rsync} tree/REVISION deploy/`)
}

/** When the job has passed, the catalog must have the commit already. */
async function assertDeployed({ fleet, after }: Context, host: string): Promise<void> {
  type Health = { Node: { Node: string }; Service: { Port: number } }[]
  const found: string[] = []
  for (const name of serviceNames)
    for (const { Node, Service } of await fleet.get<Health>(`/v1/health/service/${name}?passing&consistent`))
      if (Node.Node === stateOf(after, host).node) found.push(`${name}@${host}:${Service.Port}`)
  const expected = healthyInstances(after).flatMap(one => (one.host === host ? one.label : []))
  const wrong = differences('the catalog', found, expected)
  if (wrong.length > 0) throw new Error(`the deployment has passed, but ${wrong.join(', and ')}`)
}

async function waitForRevision(context: Context, host: string): Promise<void> {
  const { fleet, after } = context
  const state = stateOf(after, host)
  const failing = instances(after).filter(one => one.host === host && one.obstacles.includes('check'))
  const mustFail = expectedProblems(state).length > 0 || failing.some(({ obstacles }) => obstacles.length === 1)
  // In maintenance mode, the result depends on whether a failing check has ever passed.
  const mayFail = mustFail || failing.length > 0
  const command = `muster status -revision=${state.revision} -node=${state.node} -wait=${mayFail ? '6s' : '2m'}`
  const { code, text } = await fleet
    .machine(fleet.operatorHost)
    .attempt(command, { token: fleet.machine(fleet.operatorHost).token })
  if (code === 0 ? mustFail : !mayFail) throw new Error(`the deployment wrongly exited with ${code}: ${text}`)
  if (code === 0) await assertDeployed(context, host)
}

export const deploymentOperations: readonly Operation[] = [
  {
    // The first deployment prepares the machine, whose files must then be fit to commit.
    name: 'deploy',
    weight: 8,
    waits: true,
    choices: model => {
      const machines = upgraded(model).filter(({ revision, invalid }) => revision !== undefined || invalid.size === 0)
      return areRunningServersCurrent(model) ? combinations(hostsOf(machines), Object.keys(commits)) : []
    },
    apply: (model, host, commit) => {
      const machine = stateOf(model, host)
      if (machine.revision === undefined) restart(model, host)
      machine.revision = `r${model.serial}`
      commits[commit]?.(machine, model.serial)
      for (const file of pools.files) machine.invalid.delete(file)
      readFiles(machine)
    },
    run: async (context, host) => {
      if (stateOf(context.before, host).revision === undefined) await prepare(context, host)
      await mirror(context, host)
      await waitForRevision(context, host)
    },
  },
]
