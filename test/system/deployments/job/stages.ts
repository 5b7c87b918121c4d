/**
 * The invariant of the stages: while a change that concerns a service is unproven for it, a stage changes at most one
 * host of that service. It is derived from the files alone.
 *
 * A *fact* is the smallest thing that files state: a field or a check of a service, another entry of a config file, or
 * a whole file of another kind. Two hosts get the same change if they gain or lose the same fact.
 */
import { differingPaths, isConfigFile, type Files } from './disks.js'
import type { HostFiles } from './drift.js'
import { localService, type Host } from './repository.js'

interface Change {
  readonly fact: string
  readonly isRemoval: boolean
  /** Undefined if it concerns all services of the host. */
  readonly service: string | undefined
}

/** A host on which the commit has worked for some services. */
interface Proof {
  readonly services: readonly string[]
  readonly proves: (change: Change) => boolean
}

interface WrittenService {
  readonly name: string
  readonly checks?: readonly object[]
}

function configOf(files: Files, name: string): { readonly services?: readonly WrittenService[] } {
  return isConfigFile(name) ? (JSON.parse(files.get(name)?.content ?? '{}') as object) : {}
}

const withoutHost = (fact: string): string => fact.replaceAll(/hosts\/\w+/g, 'hosts/NODE')

function factsOfService({ name, checks = [], ...fields }: WrittenService): readonly string[] {
  const parts = [...Object.entries(fields), ...checks]
  return [name, ...parts.map(part => withoutHost(`${name} ${JSON.stringify(part)}`))]
}

function factsOfFile(files: Files, name: string): readonly string[] {
  const file = files.get(name)
  if (file === undefined) return []
  if (!isConfigFile(name)) return [withoutHost(`${name} ${JSON.stringify(file)}`)]
  const { services = [], ...others } = configOf(files, name)
  const entries = Object.entries<unknown>(others).flatMap(([key, value]) =>
    [value].flat().map(entry => ({ [key]: entry })),
  )
  return [...services.flatMap(factsOfService), ...entries.map(entry => withoutHost(JSON.stringify(entry)))]
}

const servicesIn = (files: Files): readonly WrittenService[] =>
  [...files.keys()].flatMap(name => configOf(files, name).services ?? [])

const serviceNamesIn = (files: Files): readonly string[] => [localService, ...servicesIn(files).map(({ name }) => name)]

const definesOnlyServices = (files: Files, name: string): boolean =>
  isConfigFile(name) && Object.keys(configOf(files, name)).every(key => key === 'services')

/** An edit counts as what it has added, since hosts that start from different versions get the same result. */
function changesBetween(before: readonly string[], after: readonly string[], service?: string): readonly Change[] {
  const added = after.filter(fact => !before.includes(fact))
  if (added.length > 0) return added.map(fact => ({ fact, isRemoval: false, service }))
  return before.filter(fact => !after.includes(fact)).map(fact => ({ fact, isRemoval: true, service }))
}

function changesOf({ onDisk, target }: HostFiles): readonly Change[] {
  const ofFiles = differingPaths(onDisk, target)
    .filter(name => !definesOnlyServices(onDisk, name) || !definesOnlyServices(target, name))
    .flatMap(name => changesBetween(factsOfFile(onDisk, name), factsOfFile(target, name)))
  const ofServices = servicesIn(target).flatMap(service => {
    const before = servicesIn(onDisk).filter(({ name }) => name === service.name)
    return changesBetween(before.flatMap(factsOfService), factsOfService(service), service.name)
  })
  return [...ofFiles, ...ofServices]
}

function has({ target }: HostFiles, { fact }: Change): boolean {
  return [...target.keys()].some(name => factsOfFile(target, name).includes(fact))
}

export interface StagesObservation {
  readonly files: readonly HostFiles[]
  /** The hosts that had harm, an incomplete copy or a pending restart before the run. */
  readonly troubled: readonly Host[]
  /** The stages that have started. Each but the last has passed. */
  readonly stages: readonly (readonly Host[])[]
  /** Whether a passing host says anything about a service. */
  readonly canVerify: (host: Host, service: string) => boolean
}

export function stageViolations({ files, troubled, stages, canVerify }: StagesObservation): readonly string[] {
  const proofs: Proof[] = files
    .filter(({ host, onDisk, target }) => !troubled.includes(host) && differingPaths(onDisk, target).length === 0)
    .map(one => ({ services: serviceNamesIn(one.target), proves: change => has(one, change) !== change.isRemoval }))
  const violations: string[] = []
  for (const stage of stages) {
    const members = files.filter(({ host }) => stage.includes(host))
    for (const service of new Set(members.flatMap(({ target }) => serviceNamesIn(target)))) {
      const concerning = (one: HostFiles) => changesOf(one).filter(change => (change.service ?? service) === service)
      const changed = members.filter(one => serviceNamesIn(one.target).includes(service) && concerning(one).length > 0)
      const unproven = changed
        .flatMap(concerning)
        .find(change => !proofs.some(({ services, proves }) => services.includes(service) && proves(change)))
      if (changed.length < 2 || unproven === undefined) continue
      const names = changed.map(({ host }) => host).join(' and ')
      const change = `${unproven.isRemoval ? 'the removal of ' : ''}${unproven.fact}`
      violations.push(`${names} share a stage, although this is unproven for ${service}: ${change}`)
    }
    for (const one of members) {
      const removed = changesOf(one).filter(({ isRemoval }) => isRemoval)
      proofs.push({
        services: serviceNamesIn(one.target).filter(service => canVerify(one.host, service)),
        proves: change => (change.isRemoval ? removed.some(({ fact }) => fact === change.fact) : has(one, change)),
      })
    }
  }
  return violations
}
