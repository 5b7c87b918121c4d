/** Which names a commit takes out of DNS, and which of them it may. Names are written as `blue.web`. */
import {
  everywhere,
  instancesOf,
  isServing,
  servedNames,
  tagsOf,
  uncertainIn,
  type Conditions,
  type Deployed,
  type Instance,
} from './health.js'
import type { Commit } from './job.js'
import { byHost, hosts, isSameRepository, type Host } from './repository.js'

/**
 * For each host, the commits whose files it has received since the latest one that was verified there, which comes
 * first. An agent may still run a part of each.
 */
export type Received = Readonly<Record<Host, readonly Commit[]>>

export const deployedBy = (received: Received): Deployed => byHost(host => received[host].at(-1)?.repository ?? [])

const namesWith = ({ service }: Instance, tags: readonly string[]) => [
  service.name,
  ...tags.map(tag => `${tag}.${service.name}`),
]

export const declaredNames = (one: Instance): readonly string[] =>
  namesWith(one, [...one.service.tags, ...(one.service.tagCheck ? ['primary'] : [])])

const serviceOf = (name: string): string => name.split('.').at(-1) ?? ''
const covers = (allowed: readonly string[], name: string): boolean =>
  allowed.includes(name) || allowed.includes(serviceOf(name))
const declares = (deployed: Deployed, name: string, key?: string): boolean =>
  instancesOf(deployed).some(one => (key ?? one.key) === one.key && declaredNames(one).includes(name))

/** The instances that may be in DNS, each with the names under which it may be. */
function possiblyServed(deployed: Deployed, conditions: Conditions) {
  const isUncertain = uncertainIn(deployed, conditions)
  return instancesOf(deployed).flatMap(one => {
    if (isUncertain(one.node, one.service.name)) return { ...one, names: declaredNames(one) }
    return isServing(one, conditions) ? { ...one, names: namesWith(one, tagsOf(one, conditions)) } : []
  })
}

export interface Deployment {
  readonly received: Received
  /** What the hosts are to get. */
  readonly target: Deployed
  /** The commits up to the one that is deployed. */
  readonly history: readonly Commit[]
  readonly conditions: Conditions
}

/** Whether a name that `from` declares needs no flag: a later commit allows its removal, or `from` is unfinished. */
function isAllowed(name: string, from: Commit, { received, target, history }: Deployment): boolean {
  if (history.slice(from.index + 1).some(({ allowed }) => covers(allowed, name))) return true
  const restores = (host: Host) => {
    const [base, ...later] = received[host]
    return base && later.length === 0 && base.index < from.index && isSameRepository(base.repository, target[host])
  }
  return !declares(target, name) && hosts.some(restores)
}

/** The names that a deployment may stop for. With `-allow-removal` for these, it must not stop for any. */
export function namesAtRisk(deployment: Deployment): readonly string[] {
  const { received, target, conditions } = deployment
  const before = deployedBy(received)
  const isUncertain = uncertainIn(before, conditions)
  const failing = instancesOf(before).filter(one => !isServing(one, conditions))
  const remains = (name: string): boolean =>
    (servedNames(target, conditions).get(`${name}.service.consul`) ?? []).some(
      node =>
        !isUncertain(node, serviceOf(name))
        && !failing.some(one => one.node === node && one.service.name === serviceOf(name)),
    )
  const taken = hosts.flatMap(host =>
    received[host].flatMap(from =>
      possiblyServed(everywhere(from.repository), conditions)
        .filter(one => one.host === host)
        .flatMap(({ key, names }) => names.filter(name => !declares(target, name, key)))
        .filter(name => !isAllowed(name, from, deployment)),
    ),
  )
  const names = [...new Set(taken)].filter(name => !remains(name))
  return names.filter(name => name === serviceOf(name) || !names.includes(serviceOf(name)))
}

/** The names that are certainly gone from DNS once the hosts have the target, although nothing has allowed that. */
export function forbiddenLosses(deployment: Deployment, flags: readonly string[]): readonly string[] {
  const { received, target, conditions } = deployment
  const before = deployedBy(received)
  const remaining = possiblyServed(target, conditions).flatMap(({ names }) => names)
  // A host goes on to report its last verified commit while a later one is incomplete.
  const isUndo = (host: Host) => received[host].slice(0, -1).some(one => isSameRepository(one.repository, target[host]))
  const takes = (name: string) => (one: Instance & { names: readonly string[] }) =>
    one.names.includes(name) && !declares(target, name, one.key)
  const mayTake = (name: string, host: Host) =>
    isUndo(host) || received[host].some(from => isAllowed(name, from, deployment))
  return [...servedNames(before, conditions).keys()]
    .map(name => name.replace('.service.consul', ''))
    .filter(name => !remaining.includes(name) && !covers(flags, name))
    .filter(name => {
      const takers = possiblyServed(before, conditions).filter(takes(name))
      return takers.length > 0 && !takers.some(({ host }) => mayTake(name, host))
    })
}
