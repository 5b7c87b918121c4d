// Finds the hosts of a deployment, and asks their machines what they have.
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Access } from '../copy/index.js'
import type { OpenCommit } from '../git/commit.js'
import { commitsOf } from '../git/revisions.js'
import { matchesHost } from '../layout/layout.js'
import { Disk } from '../plan/drift.js'
import { hasFailed, hostStatus, isAlive, unknownStatus, type Member } from '../plan/host-status.js'
import { selectHosts, type HostPatterns, type OtherAgent, type Selection } from '../plan/selection.js'
import type { HostStatus, NoManifest, RunningService } from '../plan/types.js'
import type { Cluster } from './ports.js'

const parallelReads = 16

export interface MachineFacts {
  readonly name: string
  readonly status: HostStatus
  readonly disk: Disk | NoManifest
  /** In the catalog, wherever they are declared. */
  readonly services: readonly RunningService[]
}

export interface Survey {
  readonly selection: Selection
  /** One for each host. */
  readonly machines: readonly MachineFacts[]
  /** The names of all hosts and members; undefined if the cluster could not be read. */
  readonly known: readonly string[] | undefined
  /** The full ID for each revision that is a commit in the clone. */
  readonly commits: ReadonlyMap<string, string>
}

export interface SurveyDeps {
  readonly commit: OpenCommit
  readonly access: Access
  readonly patterns: HostPatterns
  readonly report: (line: string) => void
  /** Corrects a status that may be out of date. */
  readonly expected?: (host: string, status: HostStatus) => HostStatus
}

const down: NoManifest = { cause: 'down', reason: 'its agent does not report' }

/** @param cluster undefined if it cannot be read */
export async function surveyFleet(cluster: Cluster | undefined, deps: SurveyDeps): Promise<Survey> {
  const { commit, patterns, report } = deps
  const { hostDirectories, file } = commit.layout
  const all = cluster === undefined ? hostDirectories.map(unknownMachine) : await readMachines(cluster, deps)
  const directories = all.slice(0, hostDirectories.length).map(({ name }) => name)
  const commits = await commitsOf(
    commit,
    { all: all.flatMap(revisionsOf), required: all.filter(one => !isSkipped(one.name, patterns)).flatMap(revisionsOf) },
    report,
  )
  const agents = all.filter(({ name }) => !directories.includes(name)).map(one => otherAgent(one, commits, deps.access))
  const candidates = { directories, hasFleetFile: file !== undefined, isTarget: targetTest(all, deps.access) }
  const selection = selectHosts({ ...candidates, agents: cluster && agents }, patterns)
  const byName = new Map(all.map(one => [one.name, one]))
  const machines = await mapConcurrently(selection.hosts, parallelReads, async name => {
    const machine = byName.get(name) ?? unknownMachine(name)
    return { ...machine, services: (machine.status.isAlive ? await cluster?.servicesOn(name) : undefined) ?? [] }
  })
  return { selection, machines, known: cluster && all.map(({ name }) => name), commits }
}

export async function readDisk(cluster: Cluster, host: string): Promise<Disk | NoManifest> {
  const manifest = await cluster.manifest(host)
  if ('cause' in manifest) return manifest
  if (manifest.Directory !== '') return new Disk(manifest)
  return { cause: 'not-loaded', reason: 'the agent has no config directory that ends in hosts/NAME' }
}

/** Those with a directory come first. */
async function readMachines(cluster: Cluster, deps: SurveyDeps): Promise<readonly MachineFacts[]> {
  const { commit, patterns, expected = (_, status) => status } = deps
  const { hostDirectories: directories, file } = commit.layout
  const members = new Map<string, Member>()
  for (const member of await cluster.members())
    if (isAlive(member) || !members.has(member.Name.toLowerCase())) members.set(member.Name.toLowerCase(), member)
  const withDirectory = new Set(directories.map(name => name.toLowerCase()))
  const isListed = (member: Member): boolean => file !== undefined || isAlive(member) || hasFailed(member)
  const others = [...members].filter(([name, member]) => !withDirectory.has(name) && isListed(member))
  const names = [...directories, ...others.map(([, { Name }]) => Name)]
  const awaited = (file === undefined ? directories : names).filter(name => !isSkipped(name, patterns))
  const statuses = (await cluster.statuses(names, awaited)).flatMap(portion =>
    portion.hosts.map(name => ({
      name,
      status: expected(name, hostStatus(name, portion, members.get(name.toLowerCase()))),
    })),
  )
  return mapConcurrently(statuses, parallelReads, async ({ name, status }) => {
    const disk =
      status.isAlive && status.absence === undefined
        ? await readDisk(cluster, members.get(name.toLowerCase())?.Name ?? name)
        : down
    // The copy must spell the directory as the agent does.
    const spelled = disk instanceof Disk ? disk.manifest.Host : name
    return { name: sameName(spelled, name) ? spelled : name, status, disk, services: [] }
  })
}

const unknownMachine = (name: string): MachineFacts => ({ name, status: unknownStatus, disk: down, services: [] })

const isSkipped = (host: string, { skip }: HostPatterns): boolean => skip.some(pattern => matchesHost(pattern, host))

/** What runs, and what the disk has. They differ while a deployment has not passed. */
const revisionsOf = ({ status, disk }: MachineFacts): readonly string[] => [
  status.revision,
  (disk instanceof Disk ? disk.manifest.Revision : null) ?? '',
]

const targetOf = ({ status, disk }: MachineFacts): string | undefined =>
  disk instanceof Disk ? disk.manifest.Directory : status.target

function otherAgent(machine: MachineFacts, commits: Survey['commits'], { target }: Access): OtherAgent {
  const { name, status, disk } = machine
  // An agent that should have told its directories must not drop out of the fleet unnoticed.
  const mayLoadTarget = !(disk instanceof Disk) && disk.cause !== 'not-loaded' && disk.cause !== 'old-release'
  return {
    name,
    isAlive: status.isAlive,
    target: targetOf(machine) ?? (mayLoadTarget ? target : undefined),
    runsCommit: revisionsOf(machine).some(revision => commits.has(revision)),
  }
}

/** Agents in containers, or behind `-copy`, see the target under another path. Any directory counts for those. */
function targetTest(machines: readonly MachineFacts[], { target, copy }: Access): (directory: string) => boolean {
  const isSeen = copy === undefined && machines.some(machine => targetOf(machine) === target)
  return directory => !isSeen || directory === target
}
