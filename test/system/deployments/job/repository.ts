/** The model of what a commit holds. */

export const server = 'server1'
/** It comes and goes, as an autoscaled machine does, and has no definitions of its own. */
export const spare = 'client3'
export const permanentHosts = ['client1', 'client2', server] as const
export const hosts = [...permanentHosts, spare] as const
export type Host = (typeof hosts)[number]
export const roles = ['front', 'back'] as const
export type Role = (typeof roles)[number]
export type Directory = Host | Role | 'common'

export const isRole = (directory: Directory): directory is Role => roles.some(role => role === directory)

export function pathOf(directory: Directory): string {
  if (directory === 'common') return directory
  return `${isRole(directory) ? 'roles' : 'hosts'}/${directory}`
}

export const byHost = <Value>(valueOf: (host: Host) => Value) =>
  Object.fromEntries(hosts.map(host => [host, valueOf(host)])) as Readonly<Record<Host, Value>>

/** Whether a host matches one of the patterns, in which `*` stands for any text. */
export const matches = (patterns: readonly string[], host: Host): boolean =>
  patterns.some(pattern => new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(host))

export const externalNode = 'rds'
export type NodeName = Host | typeof externalNode

/** The service that aliases refer to. It is in `common`, and only a harmful commit edits it. */
export const aliasTarget = 'ssh'
export const agentServices = ['web', 'worker', 'db', 'cart', 'mail', 'cache']
export const externalServices = ['orders', 'billing']
export const serviceNames = [aliasTarget, ...agentServices, ...externalServices]
/** Each machine defines this service in a file of its own, outside the repository. */
export const localService = 'backup'

/** The application of a service listens on both ports, on every node. */
export function portsOf(service: string): readonly [number, number] {
  const first = 21_010 + 2 * serviceNames.indexOf(service)
  return [first, first + 1]
}
export const stablePort = 21_000
export const closedPort = 21_001

export const networkKinds = ['tcp', 'http', 'udp', 'grpc', 'h2ping', 'tls'] as const
export type CheckKind = (typeof networkKinds)[number] | 'script' | 'ttl' | 'alias'

export interface Script {
  /** Unique among the scripts of a repository. */
  readonly name: string
  /** Whether it is in `common/scripts`. Otherwise it is next to the file that refers to it. */
  readonly isShared: boolean
  /** Whether it only runs a second file, which no config file mentions. That file has the version and the defect. */
  readonly hasHelper: boolean
  version: number
  defect?: 'typo' | 'no executable bit' | 'CRLF' | 'no file'
}

export interface Check {
  readonly kind: CheckKind
  /** The instance's own application, its role as the primary, or a target that never fails. */
  readonly target: 'application' | 'primary' | 'stable'
  id?: string
  /** For a TTL check: the ID that the application reports to. */
  readonly reportedId?: string
  readonly script?: Script
  /** Whether its definition names a wrong target. */
  isBroken?: boolean
  /** The other keys, as they are written. */
  options: { readonly advisory?: true; readonly status?: 'passing'; readonly [key: string]: unknown }
}

interface Located {
  /** Definitions have the same name only if they are copies in the directories of several hosts. */
  readonly name: string
  directory: Directory
  file: string
}

export interface Service extends Located {
  readonly type: 'service'
  readonly isExternal?: boolean
  id?: string
  port: number
  tags: string[]
  checks: Check[]
  /** The check of the tag `primary`. */
  tagCheck?: Check | undefined
}

export interface NodeCheck extends Located {
  readonly type: 'node check'
  readonly check: Check
}

export interface Template extends Located {
  readonly type: 'template'
  readonly key: string
  readonly hasSource: boolean
  readonly hasCheck: boolean
  readonly hasWait: boolean
  version: number
  defect?: 'rejected output' | 'failing command' | 'missing key' | 'syntax error'
}

export interface Watch extends Located {
  readonly type: 'watch'
  readonly query: Readonly<Record<string, string>>
  readonly handler: 'script' | 'http'
  version: number
  defect?: 'missing handler' | 'failing handler'
}

export interface Key extends Located {
  readonly type: 'key'
  readonly isInFile: boolean
  /** The check of a template accepts only digits. */
  value: string
}

export interface Settings extends Located {
  readonly type: 'settings'
  version: number
}

/** The name of the {@link Settings} that apply only at a start. */
export const restartSetting = 'query-time'

export interface BadFile extends Located {
  readonly type: 'bad file'
  readonly defect: 'invalid' | 'dangling link' | 'path of a common file' | 'conflicts with a local file'
}

/** A file that no agent loads, such as a README. */
export interface Document extends Located {
  readonly type: 'document'
  version: number
  isExecutable: boolean
}

/** An `empty.json5`, which gives a host a directory. */
export interface Placeholder extends Located {
  readonly type: 'placeholder'
}

/** `deploy.json5`. */
export interface FleetFile extends Located {
  readonly type: 'fleet file'
  roles: Readonly<Record<Role, readonly string[]>>
}

/** Stores a file or directory elsewhere in the commit, and puts a symbolic link in its place. */
export interface Link extends Located {
  readonly type: 'link'
  readonly path: string
}

export const placeholderOf = (host: Host): Placeholder => ({
  type: 'placeholder',
  name: `placeholder of ${host}`,
  directory: host,
  file: 'empty.json5',
})

export type Definition =
  | Service
  | NodeCheck
  | Template
  | Watch
  | Key
  | Settings
  | BadFile
  | Document
  | Placeholder
  | FleetFile
  | Link
export type Repository = readonly Definition[]

export const ofType = <Type extends Definition['type']>(repository: Repository, type: Type) =>
  repository.filter((one): one is Extract<Definition, { type: Type }> => one.type === type)

export const hasFleetFile = (repository: Repository): boolean => ofType(repository, 'fleet file').length > 0

export function hostsOf(directory: Directory, repository: Repository): readonly Host[] {
  if (directory === 'common') return hosts
  if (!isRole(directory)) return [directory]
  const patterns = ofType(repository, 'fleet file').flatMap(file => file.roles[directory])
  return hosts.filter(host => matches(patterns, host))
}

export const loadedBy = (repository: Repository, host: Host): Repository =>
  repository.filter(one => hostsOf(one.directory, repository).includes(host))

/** Whether each definition reaches a host, and no host gets two copies. */
export const isWellFormed = (repository: Repository): boolean =>
  repository.every(({ directory }) => hostsOf(directory, repository).length > 0)
  && hosts
    .map(host => loadedBy(repository, host))
    .every(own => new Set(own.map(({ name }) => name)).size === own.length)

export const declaredData = (repository: Repository): Repository =>
  repository.filter(one => one.type === 'key' || (one.type === 'service' && one.isExternal === true))

export const isSameRepository = (a: Repository, b: Repository): boolean => JSON.stringify(a) === JSON.stringify(b)

export const checksIn = (repository: Repository): readonly Check[] => [
  ...ofType(repository, 'service').flatMap(({ checks, tagCheck }) => [...checks, ...(tagCheck ? [tagCheck] : [])]),
  ...ofType(repository, 'node check').map(({ check }) => check),
]

/** Whether the commit alone shows an error, so that it must reach no host. */
export const isInvalid = (repository: Repository): boolean =>
  ofType(repository, 'bad file').some(({ defect }) => defect !== 'conflicts with a local file')
  || ofType(repository, 'template').some(({ defect }) => defect === 'syntax error')
  || checksIn(repository).some(({ script }) => script?.hasHelper === false && (script.defect ?? 'typo') !== 'typo')

/** The ID that the agent gives to a check. */
export function checkId(service: Service, check: Check): string {
  const number = service.checks.length === 1 ? '' : `:${service.checks.indexOf(check) + 1}`
  return check.id ?? `service:${service.id ?? service.name}${number}`
}

/** The names of the definitions that were added, edited, moved or removed, or whose role has other hosts. */
export function changedNames(before: Repository, after: Repository): readonly string[] {
  const copies = (repository: Repository, name: string) =>
    JSON.stringify(repository.filter(one => one.name === name).map(one => [one, hostsOf(one.directory, repository)]))
  const names = new Set([...before, ...after].map(({ name }) => name))
  return [...names].filter(name => copies(before, name) !== copies(after, name))
}
