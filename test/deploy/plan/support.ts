import type { DeclaredNames } from '../../../src/deploy/plan/declared-names.js'
import { instanceKey } from '../../../src/deploy/plan/declared-names.js'
import { noFiles } from '../../../src/deploy/layout/host-files.js'
import { checkStage } from '../../../src/deploy/plan/losses.js'
import {
  planDeployment,
  planRepair,
  remainingStages,
  type PlanFacts,
} from '../../../src/deploy/plan/plan-deployment.js'
import type { Base, Host, LiveInstance, LiveServices } from '../../../src/deploy/plan/types.js'

/**
 * What a host declares, as words:
 * - `web`, or `web#2` with another ID: an instance. `web:blue:v1` has tags, and `db:?primary` a tag from a check.
 * - `fast=web:blue`: a query.
 * - `~x`: an edit of something else. `data` is a change of declared data.
 */
type Declarations = string

const wordsOf = (text: string): readonly string[] => text.split(' ').filter(word => word !== '')

function namesOf(node: string, text: Declarations): DeclaredNames {
  const words = wordsOf(text).filter(word => word !== 'data' && !word.startsWith('~'))
  const instances = words
    .filter(word => !word.includes('='))
    .map(word => {
      const [id = '', ...tags] = word.split(':')
      const instance = {
        node: '',
        id,
        service: id.replace(/#.*/, ''),
        tags: tags.filter(tag => !tag.startsWith('?')).map(tag => tag.replace('/', '=')),
        checkTags: tags.filter(tag => tag.startsWith('?')).map(tag => tag.slice(1)),
        hasTagOverride: id.endsWith('#override'),
        meta: {},
        origin: `hosts/${node}/a.json:1`,
      }
      return [instanceKey('', id), instance] as const
    })
  const queries = words
    .filter(word => word.includes('='))
    .map(word => {
      const [name = '', service = '', ...tags] = word.split(/[=:]/)
      const failover = { nearestN: name === 'remote' ? 1 : 0, datacenters: name === 'listed' ? ['dc2'] : null }
      const criteria = { onlyPassing: false, ignoreCheckIds: null, nodeMeta: null, serviceMeta: null, connect: false }
      const template = { type: name.endsWith('*') ? 'name_prefix_match' : '' }
      const query = { template, service: { service, tags, failover, ...criteria } }
      return [`${name}.query`, { query: query as never, origin: 'hosts/s/q.json:1' }] as const
    })
  return { instances: new Map(instances), queries: new Map(queries), nodeMeta: new Map([['', {}]]) }
}

export const base: Base = {
  id: 'a'.repeat(40),
  subject: 'Fix',
  isContained: true,
  isUnfinished: false,
  allowedRemovals: [],
}

export const noRisks = { services: new Set<string>(), general: [], specific: new Map<string, string>() }

/** @param change `BEFORE > AFTER`, or one side if nothing changes. The name of a server starts with `s`. */
export function hostOf(name: string, change: string, fields: Partial<Host> = {}): Host {
  const [from = '', to = from] = change.split('>')
  const differing = (a: string, b: string) => wordsOf(a).filter(word => !wordsOf(b).includes(word))
  const nameOf = (word: string) =>
    word.startsWith('~') ? word.slice(1).replace('_', ' ') : `service ${/\w+/.exec(word)?.[0]}`
  const isData = (word: string) => word === 'data' || word.includes('=')
  const edits = differing(to, from)
    .filter(word => !isData(word))
    .map(nameOf)
  const removals = differing(from, to)
    .filter(word => !isData(word))
    .map(nameOf)
    .filter(one => !edits.includes(one))
  const changesData = [...differing(to, from), ...differing(from, to)].some(isData)
  return {
    name,
    base,
    changes: { host: name, edits, removals, gains: [], losses: [], changesData, risks: noRisks },
    definitions: new Set(edits),
    files: noFiles,
    changedPaths: [],
    // So that no host proves anything for another.
    hasStrayFiles: true,
    isCopying: false,
    drift: [],
    noManifest: undefined,
    target: undefined,
    unverified: [],
    needsRestart: false,
    before: namesOf(name, from),
    isBeforeIncomplete: false,
    after: namesOf(name, to),
    allowedWithoutBase: [],
    lostSettings: [],
    requiresPassing: false,
    sourceOf: origin => origin,
    absence: undefined,
    isAlive: true,
    isServer: name.startsWith('s'),
    revision: base.id,
    isUnapplied: false,
    trouble: undefined,
    mayFailOnData: false,
    failingReaders: [],
    ...fields,
  }
}

export interface Situation extends Partial<Omit<PlanFacts, 'hosts'>> {
  readonly isRepair?: boolean
  readonly done?: readonly string[]
  /** Those that remain of an earlier plan. */
  readonly stages?: readonly (readonly string[])[]
  readonly fields?: Readonly<Record<string, Partial<Host>>>
  /** The status of the instances on a host, if it is not `passing`. */
  readonly status?: Readonly<Record<string, string>>
  /** By host: the instances that no file declares. */
  readonly registered?: Readonly<Record<string, string>>
  readonly live?: Partial<LiveServices>
}

export type Fleet = Readonly<Record<string, string>>

/** The catalog has what the hosts declare. Only the first host has the tags from checks. */
export function liveInstances(
  hosts: readonly Host[],
  { done = [], status = {}, registered = {} }: Situation,
): readonly LiveInstance[] {
  return hosts.flatMap(({ name, before, after }, at) => {
    const declared = done.includes(name) ? after : before
    const instances = [
      ...(declared?.instances.values() ?? []),
      ...namesOf(name, registered[name] ?? '').instances.values(),
    ]
    const check =
      status[name] === 'drained'
        ? { id: '_node_maintenance', status: 'critical' }
        : { id: 'c', status: status[name] ?? 'passing' }
    return instances.map(({ id, service, tags, checkTags }) => ({
      node: { name: name.toUpperCase(), meta: {} },
      service: { id, name: service.toUpperCase(), tags: [...tags, ...(at === 0 ? checkTags : [])], meta: {} },
      checks: [check],
    }))
  })
}

export function decide(fleet: Fleet, situation: Situation = {}) {
  const hosts = Object.entries(fleet).map(([name, change]) => hostOf(name, change, situation.fields?.[name]))
  const live = {
    instances: liveInstances(hosts, situation),
    onlyPassing: false,
    servesCritical: () => false,
    ...situation.live,
  }
  const commit = { name: 'HEAD', id: 'c'.repeat(40), isFixed: false }
  const facts = { first: [], skipped: [], overwritten: [], allowedRemovals: [], commit, ...situation, hosts, live }
  const { done = [], isRepair = false } = situation
  const plan = (isRepair ? planRepair : planDeployment)(facts)
  const passed = hosts.filter(({ name }) => done.includes(name)).map(host => ({ host, unverified: 'all' as const }))
  const stages = situation.stages ?? (done.length === 0 ? plan.stages : remainingStages(facts, passed))
  return { ...plan, stages, losses: checkStage(facts, { done, stages }) }
}
