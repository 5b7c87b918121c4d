// What should be running, derived from the operations alone. It imports nothing from the product.

export const hosts = ['m1', 'm2', 'm3', 'm4', 'm5', 'm6', 'm7']

/** The server and the client agent of the secondary datacenter. */
export const remoteHosts = ['r1', 'r2'] as const

export const isRemote = (host: string): boolean => remoteHosts.some(one => one === host)

/** The pools are small and have other spellings, so that names collide. */
export const pools = {
  clients: ['web-1', 'Web-1', 'web-2', 'db-1', 'db-2', 'DB-2'],
  servers: ['server1', 'server2', 'Server2', 'server3', 'server4'],
  services: ['web', 'Web', 'db', 'DB'],
  ids: ['web', 'Web', 'db'],
  files: ['a.json', 'A.json', 'b.json5'],
  keys: ['flag', 'Flag', 'pool'],
}

/** Every machine has the service `base`, which no operation changes. */
export const serviceNames = ['base', 'web', 'db']

export interface Service {
  readonly name: string
  /** Each edit uses a new port, so that an outdated definition is recognized. */
  readonly port: number
}

export interface MachineState {
  readonly host: string
  readonly role: 'server' | 'client'
  node: string
  /** A `removed` machine still runs its agent. */
  status: 'running' | 'off' | 'removed'
  /** A number that no other enrollment has. */
  enrollment: number
  /** Whether it has the file that `muster init` wrote. */
  hasInitFile: boolean
  hasTokenFile: boolean
  runsLastRelease: boolean
  /** Whether it was off while the encryption key was rotated. */
  hasOldKey: boolean
  /** Whether it runs `muster lock` whenever it is on. */
  wantsLock: boolean
  /** What was deployed last. From the first deployment on, its service files are in a directory of their own. */
  revision: string | undefined
  /** The service names to which its join token limits its files. */
  allowed: readonly string[] | undefined
  /** By ID, what the last valid version of each file declares. */
  declared: Map<string, Service & { readonly file: string }>
  /** By ID, what the API has registered. Null stands for a declared service that the API has deregistered. */
  readonly registered: Map<string, Service | null>
  /** By file, the code of the problem that reports it. */
  readonly invalid: Map<string, string>
  /** The files that got their names while invalid. Until they are fixed, they hold the removal of their services. */
  readonly renamed: Set<string>
  /** Service IDs, and `node` for the whole machine. */
  readonly maintenance: Set<string>
  /** The IDs of the services whose application is down. */
  readonly failing: Set<string>
}

export interface Model {
  readonly machines: Map<string, MachineState>
  /** Keys in the servers' files, and whether each is inline or a file in a directory. */
  readonly declaredKeys: Map<string, { readonly value: number; readonly form: string }>
  writtenKeys: Map<string, number>
  snapshot: Model | undefined
  /** The secondary datacenter: a number that changes with its server's tokens, and whether its instance is healthy. */
  secondary: { tokens: number; isServing: boolean } | undefined
  /** A number that changes when the management token is rotated. */
  managementToken: number
  /** Grows with each step, and provides its ports, values and enrollment numbers. */
  serial: number
  /** The hosts whose services and agent the last step may interrupt. */
  readonly interrupted: Set<string>
  /** The hosts whose agent the last step has restarted. Their services must stay in DNS. */
  readonly restarted: Set<string>
}

export const emptyModel = (): Model => ({
  machines: new Map(),
  declaredKeys: new Map(),
  writtenKeys: new Map(),
  snapshot: undefined,
  secondary: undefined,
  managementToken: 0,
  serial: 1000,
  interrupted: new Set(),
  restarted: new Set(),
})

export function addMachine(model: Model, host: string, node: string, role: MachineState['role']): MachineState {
  const machine: MachineState = {
    host,
    role,
    node,
    status: 'running',
    enrollment: model.serial,
    hasInitFile: false,
    hasTokenFile: false,
    runsLastRelease: false,
    hasOldKey: false,
    wantsLock: false,
    revision: undefined,
    allowed: undefined,
    declared: new Map(),
    registered: new Map(),
    invalid: new Map(),
    renamed: new Set(),
    maintenance: new Set(),
    failing: new Set(),
  }
  model.machines.set(host, machine)
  model.interrupted.add(host)
  return machine
}

/** Adds a machine that has the service files of another, and none of its other state. */
export function addCopy(model: Model, original: MachineState, host: string, node: string): MachineState {
  const copy = addMachine(model, host, node, original.role)
  copy.declared = new Map(original.declared)
  return copy
}

export function stateOf(model: Model, host: string): MachineState {
  const machine = model.machines.get(host)
  if (machine === undefined) throw new Error(`the model has no machine ${host}`)
  return machine
}

export const members = (model: Model, role?: string): MachineState[] =>
  [...model.machines.values()].filter(one => one.status !== 'removed' && one.role === (role ?? one.role))

export const running = (model: Model, role?: string): MachineState[] =>
  members(model, role).filter(({ status }) => status === 'running')

/** The running machines on which the program under test is installed. */
export const upgraded = (model: Model, role?: string): MachineState[] =>
  running(model, role).filter(({ runsLastRelease }) => !runsLastRelease)

export const areServersCurrent = (model: Model): boolean =>
  upgraded(model, 'server').length === members(model, 'server').length

export const areRunningServersCurrent = (model: Model): boolean =>
  upgraded(model, 'server').length === running(model, 'server').length

export const hasValidFiles = ({ invalid }: MachineState): boolean => invalid.size === 0

export const isSameName = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase()

export const namesFor = (role: string): string[] => (role === 'server' ? pools.servers : pools.clients)

export const freeNames = (model: Model, role: string): string[] =>
  namesFor(role).filter(name => !members(model).some(({ node }) => isSameName(node, name)))

export const freeHosts = (model: Model): string[] => hosts.filter(host => !model.machines.has(host))

/** Whether a quorum of the servers and a client agent remain without this machine. */
export const isDispensable = (model: Model, { role, status }: MachineState): boolean =>
  status !== 'running' || running(model, role).length - 1 > (role === 'server' ? members(model, role).length / 2 : 0)

/** The agent reads one file or all files again, which ends the overrides of their services. */
export function readFiles(machine: MachineState, only?: string): void {
  for (const [id, { file }] of machine.declared) if (file === (only ?? file)) machine.registered.delete(id)
}

/** By ID, the services that the agent has, except `base`. */
export const localServices = ({ declared, registered }: MachineState): Map<string, Service> =>
  new Map([...new Map([...declared, ...registered])].flatMap(([id, service]) => (service ? [[id, service]] : [])))

export const isDenied = ({ allowed, declared, registered }: MachineState, id: string): boolean =>
  !registered.has(id) && allowed?.includes(declared.get(id)?.name ?? 'base') === false

/** What excludes an instance of a running machine from DNS. With `definition`, the catalog lacks the instance. */
export type Obstacle = 'definition' | 'node-maintenance' | 'maintenance' | 'check'

export interface Instance {
  readonly id: string
  readonly host: string
  readonly node: string
  /** In lower case, since lookups ignore case. */
  readonly name: string
  /** `NAME@HOST:PORT` */
  readonly label: string
  readonly obstacles: readonly Obstacle[]
}

export const instances = (model: Model): Instance[] =>
  running(model).flatMap(machine =>
    [...localServices(machine).set('base', { name: 'base', port: 80 })].map(([id, service]) => {
      const { host, node, maintenance, failing } = machine
      const name = service.name.toLowerCase()
      const obstacles: Obstacle[] = []
      if (isDenied(machine, id)) obstacles.push('definition')
      if (maintenance.has('node')) obstacles.push('node-maintenance')
      if (maintenance.has(id)) obstacles.push('maintenance')
      if (failing.has(id)) obstacles.push('check')
      return { id, host, node, name, label: `${name}@${host}:${service.port}`, obstacles }
    }),
  )

export const healthyInstances = (model: Model): Instance[] =>
  instances(model).filter(({ obstacles }) => obstacles.length === 0)

export const remoteInstance: Instance = {
  id: 'web',
  host: 'r2',
  node: 'remote-r2',
  name: 'web',
  label: 'web@r2:80',
  obstacles: [],
}

/** What the lookups on a host find. In the secondary datacenter, they are queries that fail over to the primary. */
export const visibleInstances = (model: Model, host: string): Instance[] =>
  isRemote(host) && model.secondary?.isServing === true
    ? [remoteInstance, ...healthyInstances(model).filter(({ name }) => name !== remoteInstance.name)]
    : healthyInstances(model)

/** By host, a number that changes when the machine gets new credentials. Removed machines are omitted. */
export const enrollments = (model: Model): Map<string, number> =>
  new Map([
    ...members(model).map(({ host, enrollment }) => [host, enrollment] as const),
    ...remoteHosts.flatMap(host => (model.secondary === undefined ? [] : [[host, model.secondary.tokens] as const])),
  ])

/** Each as `KEY=VALUE`. The two constant keys prevent an empty section and an empty directory. */
export const expectedKeys = ({ declaredKeys, writtenKeys }: Model): string[] => [
  'inline=1',
  'file=1',
  ...[...declaredKeys].map(([key, { value }]) => `${key}=${value}`),
  ...[...writtenKeys].map(([key, value]) => `${key}=${value}`),
]

/** The problems that explain why a machine does not run what its files say, and a text that each must contain. */
export function expectedProblems(machine: MachineState): { code: string; subject: string }[] {
  const ids = [...machine.declared.keys()]
  return [
    ...[...machine.invalid].map(([file, code]) => ({ code, subject: file })),
    ...[...machine.declared.values()]
      .filter(({ file }) => machine.invalid.has(file) && machine.renamed.has(file))
      .map(({ file }) => ({ code: 'config-warning', subject: file })),
    ...ids.filter(id => machine.registered.has(id)).map(id => ({ code: 'config-overridden', subject: id })),
    ...ids.filter(id => isDenied(machine, id)).map(id => ({ code: 'sync-denied', subject: id })),
  ]
}
