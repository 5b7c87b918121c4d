/** The model of what a commit holds. */

export const server = 'server1'
export const hosts = ['client1', 'client2', server] as const
export type Host = (typeof hosts)[number]
export type Directory = Host | 'common'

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
  version: number
  isBroken: boolean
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

export interface BadFile extends Located {
  readonly type: 'bad file'
  readonly defect: 'invalid' | 'not read' | 'needs a restart' | 'conflicts with a local file'
}

export type Definition = Service | NodeCheck | Template | Watch | Key | Settings | BadFile
export type Repository = readonly Definition[]

export const ofType = <Type extends Definition['type']>(repository: Repository, type: Type) =>
  repository.filter((one): one is Extract<Definition, { type: Type }> => one.type === type)

export const hostsOf = ({ directory }: Definition): readonly Host[] => (directory === 'common' ? hosts : [directory])

export const loadedBy = (repository: Repository, host: Host): Repository =>
  repository.filter(one => hostsOf(one).includes(host))

/** The ID that the agent gives to a check. */
export function checkId(service: Service, check: Check): string {
  const number = service.checks.length === 1 ? '' : `:${service.checks.indexOf(check) + 1}`
  return check.id ?? `service:${service.id ?? service.name}${number}`
}

/** The names of the definitions that were added, edited, moved or removed. */
export function changedNames(before: Repository, after: Repository): readonly string[] {
  const copies = (repository: Repository, name: string) => JSON.stringify(repository.filter(one => one.name === name))
  const names = new Set([...before, ...after].map(({ name }) => name))
  return [...names].filter(name => copies(before, name) !== copies(after, name))
}
