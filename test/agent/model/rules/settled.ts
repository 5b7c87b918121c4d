// Once everything has settled, each difference between the files, the agent and the catalog has a listed problem, and
// each listed problem is true.
import { isDeepStrictEqual } from 'node:util'
import type { Agent, SyncDenial } from '../../../../src/agent/index.js'
import { advisoryProblems } from '../../../../src/app/problems/check-problems.js'
import { configProblems, overrideProblems } from '../../../../src/app/problems/config-problems.js'
import { sourceProblems } from '../../../../src/app/problems/source-problems.js'
import { deniedSyncProblems, syncLagProblems } from '../../../../src/app/problems/sync-problems.js'
import { nodeContents } from '../../../../src/catalog/index.js'
import type { Problem } from '../../../../src/lib/problem.js'
import { unrestrictedCaller } from '../../../../src/policy/index.js'
import { noContent, type Content, type Disk } from '../disk.js'
import { describe, describeWithChecks, isEqual, keyOf, kindOf, otherNode, ownIdOf } from '../entries.js'
import { describeItem, fileReference, isExclusive, isInvalid, isSetting, takenPort } from '../items.js'
import type { Machine } from '../machine.js'
import { nodeName } from '../servers.js'
import { decidingChecksOf, hasService, runningAs, type Snapshot } from '../snapshot.js'
import { failuresOf, isServed } from './catalog.js'
import type { EntryRules } from './entries.js'
import { entriesOf, idsOf, type FileRules } from './files.js'
import { verifyFreshLoad } from './fresh-load.js'
import type { SettingRules } from './settings.js'
import { untrue, violated } from './violation.js'

/** Warnings about files that run as they are written. */
const harmlessKinds = ['alias-circle', 'conflicting-setting']

interface History {
  readonly records: EntryRules
  readonly files: FileRules
  readonly settings: SettingRules
}

export function verifySettled(agent: Agent, machine: Machine, now: Snapshot, history: History): void {
  const { records, files, settings } = history
  const { disk } = machine
  const sources = [overrideProblems, sourceProblems, deniedSyncProblems, syncLagProblems]
  const problems = sources.flatMap(source => source(agent)(unrestrictedCaller))
  const ofFiles = configProblems(
    agent,
    () => true,
  )(unrestrictedCaller).filter(({ code, kind }) => !harmlessKinds.includes(kind ?? '') && code !== 'restart-required')
  // The agent does not watch the referenced file.
  const mayBeStale = !files.isValueRead && disk.enabled.some(([, content]) => refersToFile(disk, content))
  verifyFiles(disk, now, ofFiles, settings)
  // A rejected file runs in a previous version, which may have problems of its own.
  const ofItems = ofFiles.filter(problem => isTrueOfItems(problem, disk, now, mayBeStale))
  const isRejected = (file: string): boolean =>
    ofItems.some(problem => fileOf(problem, disk) === file) || settings.mayReject(file, now)
  for (const problem of ofFiles)
    if (!isRejected(fileOf(problem, disk)) && !isTrueOfFile(problem, disk, now)) untrue(problem)
  verifyRevisions(disk, now)
  if (!mayBeStale) verifyFreshLoad(agent, machine, now, ofFiles, settings)
  verifyOverrides(now, records, problems, ofFiles)
  verifyContainers(machine, now, records, problems)
  verifyAliases(machine, now)
  verifyAdvisory(now, advisoryProblems(agent)(unrestrictedCaller))
  if (machine.servers.state !== 'down' && machine.servers.inFlight === 0)
    verifyCatalog(machine, now, problems, agent.syncDenials())
}

const fileOf = ({ at }: Problem, disk: Disk): string => disk.nameOf(at?.file ?? '')

const refersToFile = ({ setup }: Disk, { items }: Content): boolean =>
  setup.expandsEnv === true && items.some(({ value }) => value === fileReference)

function verifyFiles(disk: Disk, now: Snapshot, problems: readonly Problem[], settings: SettingRules): void {
  const hasProblem = (file: string): boolean => problems.some(problem => fileOf(problem, disk) === file)
  // One problem explains two files that conflict, or of which one has a check for a service of the other.
  const isExplained = (file: string): boolean => {
    const content = disk.files.get(file) ?? noContent
    const ids = [...idsOf(content), ...content.checks.map(({ service }) => service)]
    return (
      hasProblem(file)
      || (problems.length > 0 && settings.mayReject(file, now))
      || disk.enabled.some(([other, its]) => hasProblem(other) && idsOf(its).some(id => ids.includes(id)))
    )
  }
  for (const [file, content] of disk.enabled) {
    const loaded = now.files.find(({ name }) => name === file)
    if ((loaded?.hash ?? '') !== disk.hashOf(file, content)) violated('unread', `the agent has not read ${file}`)
    const isOrphan = content.checks.some(
      ({ service }) => !hasService(now, service) && !now.declared.services.has(service),
    )
    if (
      content.damage === undefined ? (loaded?.state !== 'applied' || isOrphan) && !isExplained(file) : !hasProblem(file)
    )
      violated('no-problem', `${file} does not run as it is written`)
  }
  const isHeld = problems.some(({ kind }) => kind === 'removal-held')
  const standalone = [...now.declared.checks.values()].filter(({ isInside }) => !isInside)
  for (const entry of [...now.declared.services.values(), ...standalone]) {
    const isWritten = entriesOf(disk.files.get(entry.file)).map(describeWithChecks).includes(describeWithChecks(entry))
    if (!isWritten && !isHeld && !isExplained(entry.file))
      violated('no-problem', `${describeWithChecks(entry)} is no longer in ${entry.file}`)
  }
  for (const item of now.declared.items) {
    const isWritten = disk.files.get(item.file)?.items.map(describeItem).includes(describeItem(item)) === true
    if (!isWritten && !isHeld && !isExplained(item.file) && !(isSetting(item) && problems.length > 0))
      violated('no-problem', `${describeItem(item)} is no longer in ${item.file}`)
  }
}

function isTrueOfFile(problem: Problem, disk: Disk, now: Snapshot): boolean {
  const file = fileOf(problem, disk)
  const content = disk.files.get(file)
  const declared = [
    ...now.declared.services.values(),
    ...now.declared.checks.values(),
    ...now.declared.items.filter(isExclusive),
  ]
  if (content === undefined) return declared.some(entry => entry.file === file)
  if (content.damage !== undefined) return true
  const ids = [
    ...disk.enabled.flatMap(([, other]) => idsOf(other)),
    ...declared.filter(entry => entry.file !== file).map(({ id }) => id),
  ]
  if (idsOf(content).some(id => ids.indexOf(id) !== ids.lastIndexOf(id))) return true
  // An edit may not change the ID of a service while a check refers to it.
  const isLeftBehind = ({ service, isInside }: { service: string; isInside: boolean }): boolean =>
    !isInside && now.declared.services.get(service)?.file === file && !idsOf(content).includes(service)
  const written = disk.enabled.flatMap(([, { checks }]) => checks.map(({ service }) => ({ service, isInside: false })))
  if ([...now.declared.checks.values(), ...written].some(isLeftBehind)) return true
  const isWritten = (id: string): boolean => {
    const owner = disk.files.get(now.declared.services.get(id)?.file ?? '')
    return id === '' || (owner?.damage === undefined && idsOf(owner).includes(id))
  }
  const isExternal = (id: string): boolean => now.services.has(id) && !now.declared.services.has(id)
  return content.checks.some(
    ({ service }) => !isWritten(service) && !(isExternal(service) && problem.code === 'config-error'),
  )
}

/** Whether a setting, a key, a script or a reference accounts for a problem. */
function isTrueOfItems(problem: Problem, disk: Disk, now: Snapshot, mayBeStale: boolean): boolean {
  const file = fileOf(problem, disk)
  const content = disk.files.get(file) ?? noContent
  switch (problem.kind ?? '') {
    case 'settings-retained':
      return disk.isSetupFile(file) && !disk.files.has(file)
    case 'port-clash':
      return [...disk.versions.values()].some(({ items }) => items.some(({ value }) => value === takenPort))
    case 'servers-only':
      return disk.setup.isServer !== true
    case 'scripts-disabled':
      return now.settings.enable_local_script_checks !== true
    case 'unreadable-reference':
      return refersToFile(disk, content) && (mayBeStale || !disk.value.exists)
    default:
      return content.items.some(isInvalid)
  }
}

function verifyRevisions({ revisions }: Disk, now: Snapshot): void {
  const written = new Map([...revisions].map(([directory, { text }]) => [directory, text]))
  if (!isDeepStrictEqual(written, now.revisions))
    violated(
      'revision',
      `the disk has [${[...written.values()].join()}], but the agent has [${[...now.revisions.values()].join()}]`,
    )
}

function verifyOverrides(
  now: Snapshot,
  records: EntryRules,
  problems: readonly Problem[],
  ofFiles: readonly Problem[],
): void {
  const listed = problems.filter(({ code }) => code === 'config-overridden')
  for (const entry of [...now.declared.services.values(), ...now.declared.checks.values()]) {
    if ('service' in entry && !hasService(now, entry.service)) continue
    const running = runningAs(now, entry)
    if (!isEqual(running, entry) && !listed.some(({ subject }) => subject.endsWith(`"${entry.id}"`)))
      violated('no-problem', `${entry.file} has ${describe(entry)}, but the agent runs ${describe(running)}`)
    const record = records.services.get(entry.id) ?? records.checks.get(keyOf(entry))
    if (record?.isSaved === true && running?.source !== 'file' && ofFiles.length === 0)
      violated('override-stays', `${describe(entry)} is still overridden after ${entry.file} was saved`)
  }
  for (const problem of listed) {
    const id = problem.subject.split('"')[1] ?? ''
    const isDeclared = now.declared.services.has(id) || now.declared.checks.has(id) || records.containers.has(id)
    const running = now.services.get(id)
    const isUnchanged = running && describeWithChecks(running) === describeWithChecks(now.declared.services.get(id))
    if (
      !isDeclared
      || isUnchanged === true
      || !(records.services.has(id) || [...records.checks.values()].some(({ entry }) => ownIdOf(entry) === id))
    )
      untrue(problem)
  }
}

function verifyContainers({ engine }: Machine, now: Snapshot, records: EntryRules, problems: readonly Problem[]): void {
  if (engine.running.length !== now.containers.size || engine.running.some(({ id }) => !now.containers.has(id)))
    violated('unread', 'the agent has not inspected a container')
  const rejected = engine.running
    .filter(({ id, service }) => records.containers.get(service.id)?.id !== id)
    .map(({ name }) => `docker:${name}`)
  const errors = problems.filter(({ code }) => code === 'source-error')
  for (const name of rejected)
    if (!errors.some(({ subject }) => subject === name)) violated('no-problem', `${name} is not registered`)
  errors.filter(({ subject }) => !rejected.includes(subject)).forEach(untrue)
}

function verifyAliases({ servers }: Machine, now: Snapshot): void {
  for (const check of now.checks.values()) {
    if (kindOf(check) !== 'alias') continue
    const target = check.probe.replace('alias-', '')
    const mirrored = [...decidingChecksOf(now, target), ...decidingChecksOf(now, '')].filter(one => one !== check)
    const isHealthy =
      target === otherNode
        ? servers.catalog.checks.get(otherNode, 'up')?.status === 'passing'
        : now.services.has(target) && mirrored.every(({ status }) => status === 'passing')
    if (isHealthy !== (check.status === 'passing')) violated('alias', `${describe(check)} is ${check.status}`)
  }
}

function verifyAdvisory(now: Snapshot, problems: readonly Problem[]): void {
  const failing = [...now.checks.values()].filter(
    ({ option, status, probe, hasResult }) =>
      option === 'advisory' && status !== 'passing' && (hasResult || probe === 'ttl'),
  )
  const expected = failing.map(({ id }) => `check "${id}"`).sort()
  const listed = problems.map(({ subject }) => subject).sort()
  if (expected.join() !== listed.join())
    violated('advisory', `${expected.join()} fail, but ${listed.join()} are listed`)
}

function verifyCatalog(
  { servers }: Machine,
  now: Snapshot,
  problems: readonly Problem[],
  denials: readonly SyncDenial[],
): void {
  const stored = nodeContents(servers.catalog, nodeName, undefined)
  const isRestricted = [...servers.permissions.values()].some(writes => writes !== '*')
  const listed = problems.filter(({ code }) => code.startsWith('sync-'))
  listed.filter(({ code }) => code !== 'sync-denied' || !isRestricted).forEach(untrue)
  const denied = listed.map(({ subject }) => subject.split('"')[1])
  for (const id of new Set(['', ...now.services.keys(), ...stored.services.map(service => service.id)])) {
    const local = decidingChecksOf(now, id)
    const remote = stored.checks.filter(({ serviceId }) => serviceId === id)
    const expected = textOf(describe(now.services.get(id)), local)
    const found = textOf(describe(stored.services.find(service => service.id === id)), remote)
    // A check that has moved ties its two services together.
    const related = [...local, ...remote].flatMap(check => [check.id, now.checks.get(check.id)?.service])
    // The list omits a check that is denied for the same reason as any instance of its service.
    const namesakes = [...now.services.values()].filter(({ name }) => name === now.services.get(id)?.name)
    if (local.some(check => denials.some(denial => denial.id === check.id)))
      related.push(...namesakes.map(one => one.id))
    if (expected !== found && ![id, ...related].some(one => denied.includes(one)))
      violated('unsynced', `the agent has ${expected}, but the catalog has ${found}`)
  }
  for (const { service } of servers.instances().filter(isServed)) {
    const [failure] = failuresOf(now, service.id)
    if (failure !== undefined) violated('still-served', `${describe(service)} is served despite ${failure}`)
  }
}

const textOf = (service: string, checks: readonly { readonly id: string; readonly status: string }[]): string =>
  [service, ...checks.map(({ id, status }) => `${id} ${status}`).sort()].join(', ')
