/** What a repository does to the fleet: which instances are healthy, and where it does harm. */
import {
  aliasTarget,
  byHost,
  checkId,
  externalNode,
  hosts,
  loadedBy,
  networkKinds,
  ofType,
  portsOf,
  spare,
  type Check,
  type Definition,
  type Host,
  type NodeName,
  type Repository,
  type Service,
} from './repository.js'

/** The state of the fleet that no commit changes. */
export interface Conditions {
  /** The keys of the instances whose application is down. */
  readonly down: readonly string[]
  /** The keys of instances, and the hosts, that are in maintenance mode. */
  readonly drained: readonly string[]
  /** The host whose applications are the primaries. */
  readonly primary: Host
  /** The hosts whose machines do not exist. */
  readonly absent: readonly Host[]
}

export const initialConditions: Conditions = { down: [], drained: [], primary: 'client2', absent: [spare] }

export const presentHosts = ({ absent }: Conditions): readonly Host[] => hosts.filter(host => !absent.includes(host))

/** The repository that each host has. */
export type Deployed = Readonly<Record<Host, Repository>>

/** Without conditions, the absent hosts have the repository too. */
export const everywhere = (repository: Repository, conditions?: Conditions): Deployed =>
  byHost(host => (conditions?.absent.includes(host) === true ? [] : repository))

export interface Instance {
  /** Such as `web@client1`. */
  readonly key: string
  readonly node: NodeName
  /** The host that declares it. */
  readonly host: Host
  readonly service: Service
}

export const keyOf = (service: string, node: NodeName): string => `${service}@${node}`

export const instancesOf = (deployed: Deployed): readonly Instance[] =>
  hosts.flatMap(host =>
    ofType(loadedBy(deployed[host], host), 'service').map(service => {
      const node = service.isExternal === true ? externalNode : host
      return { key: keyOf(service.name, node), node, host, service }
    }),
  )

export const isDrained = ({ key, node }: Pick<Instance, 'key' | 'node'>, { drained }: Conditions): boolean =>
  drained.includes(key) || drained.includes(node)

export const decidingChecks = ({ checks }: Service): readonly Check[] => checks.filter(one => !one.options.advisory)

/** The checks that fail even if the files are right. */
export function failingChecks({ key, node, service }: Instance, conditions: Conditions): readonly Check[] {
  const target = { key: keyOf(aliasTarget, node), node }
  return decidingChecks(service).filter(check =>
    check.kind === 'alias'
      ? conditions.down.includes(target.key) || isDrained(target, conditions)
      : check.target === 'application' && conditions.down.includes(key),
  )
}

/** Whether the instance is in DNS, provided that the files are right. */
export const isServing = (instance: Instance, conditions: Conditions): boolean =>
  !isDrained(instance, conditions) && failingChecks(instance, conditions).length === 0

/** The tags of an instance, provided that the files are right. */
export function tagsOf({ key, node, service }: Instance, { primary, down }: Conditions): readonly string[] {
  const isPrimary = service.tagCheck !== undefined && node === primary && !down.includes(key)
  return isPrimary ? [...service.tags, 'primary'] : service.tags
}

/** A report to the generated ID without a number also reaches a renumbered check, if it is the only TTL check. */
function receivesReports(check: Check, service: Service): boolean {
  const isOnlyTtl = service.checks.every(other => other === check || other.kind !== 'ttl')
  const unnumberedId = checkId({ ...service, checks: [check] }, check)
  return check.reportedId === checkId(service, check) || (isOnlyTtl && check.reportedId === unnumberedId)
}

function isBroken(check: Check, service: Service, loaded: Repository): boolean {
  if (check.isBroken === true || check.script?.defect !== undefined) return true
  if (check.kind === 'ttl') return !receivesReports(check, service)
  if (check.kind === 'alias') return !ofType(loaded, 'service').some(({ id, name }) => (id ?? name) === aliasTarget)
  const usesPort = check.target !== 'stable' && networkKinds.some(kind => kind === check.kind)
  return usesPort && !portsOf(service.name).includes(service.port)
}

export interface Harm {
  readonly host: Host
  readonly definition: Definition
  /** Whether declared data causes it. Such harm cannot be confined to one machine. */
  readonly isGlobal: boolean
  /** False if everything that it affects on the host is drained, or fails anyway. */
  readonly isVerifiable: boolean
}

/** The harm that the hosts have, or will have once their checks have run. */
export function harmsOf(deployed: Deployed, conditions: Conditions): readonly Harm[] {
  const instances = instancesOf(deployed)
  return hosts.flatMap(host => {
    const loaded = loadedBy(deployed[host], host)
    const serving = instances.filter(one => one.host === host && isServing(one, conditions))
    return loaded.flatMap((definition): Harm | readonly Harm[] => {
      const harm = { host, definition, isGlobal: false, isVerifiable: true }
      switch (definition.type) {
        case 'service': {
          const instance = serving.find(({ service }) => service === definition)
          if (decidingChecks(definition).some(check => isBroken(check, definition, loaded)))
            return { ...harm, isGlobal: definition.isExternal === true, isVerifiable: instance !== undefined }
          // A replica has no tag to lose.
          const { tagCheck } = definition
          if (tagCheck === undefined || host !== conditions.primary || !isBroken(tagCheck, definition, loaded))
            return []
          return { ...harm, isVerifiable: instance !== undefined && tagsOf(instance, conditions).includes('primary') }
        }
        case 'node check': {
          const { isBroken, script, options } = definition.check
          if (options.advisory || !(isBroken === true || script?.defect !== undefined)) return []
          return { ...harm, isVerifiable: serving.some(({ node }) => node === host) }
        }
        case 'template': {
          if (definition.defect !== undefined) return harm
          const key = ofType(deployed[host], 'key').find(({ name }) => name === definition.key)
          const isRendered = key !== undefined && (!definition.hasCheck || /^\d+$/.test(key.value))
          return isRendered ? [] : { ...harm, isGlobal: true }
        }
        case 'watch':
          return definition.defect === undefined ? [] : harm
        case 'bad file':
          return harm
        case 'key':
        case 'settings':
        case 'document':
        case 'placeholder':
        case 'fleet file':
        case 'link':
          return []
      }
    })
  })
}

/**
 * Returns a test for the instances about which the model knows nothing. Harm may show late, for example because of
 * thresholds, and an invalid file holds back other changes.
 */
export function uncertainIn(deployed: Deployed, conditions: Conditions): (node: NodeName, service: string) => boolean {
  const harms = harmsOf(deployed, conditions)
  return (node, service) =>
    harms.some(({ host, definition: { type, name } }) => {
      if (node === externalNode) return name === service || (type === 'bad file' && host === 'server1')
      return host === node && (name === service || type === 'node check' || type === 'bad file')
    })
}

/** The DNS names of services and tags that certainly have a healthy instance, with the nodes of those instances. */
export function servedNames(deployed: Deployed, conditions: Conditions): ReadonlyMap<string, readonly NodeName[]> {
  const isUncertain = uncertainIn(deployed, conditions)
  const names = new Map<string, readonly NodeName[]>()
  for (const instance of instancesOf(deployed)) {
    const { node, service } = instance
    if (!isServing(instance, conditions) || isUncertain(node, service.name)) continue
    for (const prefix of ['', ...tagsOf(instance, conditions).map(tag => `${tag}.`)]) {
      const name = `${prefix}${service.name}.service.consul`
      names.set(name, [...(names.get(name) ?? []), node])
    }
  }
  return names
}
