// Combines what git and the machines know about each host.
import { isConfigFile } from '../../config/index.js'
import type { Checkout } from '../checkout/checkout.js'
import type { HostComparison } from '../checkout/compare-host.js'
import type { OpenCommit } from '../git/commit.js'
import { readAllowedRemovals, readBases } from '../git/history.js'
import { isSurelyId } from '../git/revisions.js'
import { noFiles, ownPrefix, treeOf, type HostFiles } from '../layout/host-files.js'
import { Disk } from '../plan/drift.js'
import { lostByEdits } from '../plan/lost-settings.js'
import { withRunning } from '../plan/running-risks.js'
import type { DriftedFile, Host } from '../plan/types.js'
import type { HostChanges } from '../stages/batches.js'
import { hostChanges } from '../stages/host-changes.js'
import type { MachineFacts, Survey } from './survey.js'

export interface ComparedHost {
  readonly host: Host
  readonly comparison: HostComparison
  /** Undefined without a manifest. */
  readonly disk: Disk | undefined
  /** The files of the commit that its `REVISION` file names, or else of its base. */
  readonly named: HostFiles | undefined
}

export async function compareHosts(
  commit: OpenCommit,
  { machines, commits, selection }: Survey,
  checkout: Checkout,
): Promise<readonly ComparedHost[]> {
  const running = machines.flatMap(({ name, status }) => {
    const id = commits.get(status.revision)
    return id === undefined ? [] : [[name, id] as const]
  })
  const bases = await readBases(commit, new Map(running), selection.hosts)
  const inMessage = await readAllowedRemovals(commit)
  const compared = []
  for (const machine of machines) {
    const versions = await versionsOf(machine, commit, commits)
    const { name, status } = machine
    const isServer = status.isAlive ? status.isServer : undefined
    compared.push({
      machine,
      versions,
      comparison: await checkout.compare({ name, isServer, files: versions.wanted }, versions.before),
    })
  }
  const allChanges = hostChanges(compared.map(({ comparison }) => comparison.difference))
  return compared.flatMap(({ machine, versions, comparison }, at) =>
    allChanges.slice(at, at + 1).map(changes => {
      const { name, status } = machine
      const base = bases.get(name) ?? (isSurelyId(status.revision) ? 'missing' : 'none')
      const disk = machine.disk instanceof Disk ? machine.disk : undefined
      const host = { ...hostOf(machine, versions, comparison, changes), base, allowedWithoutBase: inMessage } as const
      return { host, comparison, disk, named: versions.named ?? versions.base }
    }),
  )
}

interface Versions {
  readonly wanted: HostFiles
  /** Undefined if it is unknown. */
  readonly base: HostFiles | undefined
  readonly named: HostFiles | undefined
  /** The base, or else those of the commit's files that the machine has. */
  readonly before: HostFiles
  readonly drift: readonly DriftedFile[]
}

async function versionsOf(machine: MachineFacts, commit: OpenCommit, commits: Survey['commits']): Promise<Versions> {
  const { name, status, disk } = machine
  const filesOf = async (revision: string): Promise<HostFiles | undefined> => {
    const id = commits.get(revision)
    return id === undefined ? undefined : commit.filesIn(id, name)
  }
  const wanted = await commit.layout.filesOf(name)
  const base = await filesOf(status.revision)
  if (!(disk instanceof Disk)) return { wanted, base, named: undefined, before: base ?? noFiles, drift: [] }
  const revision = disk.manifest.Revision ?? ''
  const named = await filesOf(revision)
  const before = base ?? without(wanted, new Set(disk.differenceFrom(wanted)))
  return { wanted, base, named, before, drift: disk.drift(named ?? noFiles, wanted) }
}

function without({ common, own }: HostFiles, paths: ReadonlySet<string>): HostFiles {
  return {
    common: treeOf([...common.files].filter(([path]) => !paths.has(`common/${path}`))),
    own: treeOf([...own.files].filter(([path]) => !paths.has(ownPrefix + path))),
  }
}

function hostOf(
  { name, status, disk, services }: MachineFacts,
  { wanted, base, before, drift }: Versions,
  comparison: HostComparison,
  changes: HostChanges,
): Omit<Host, 'base' | 'allowedWithoutBase'> {
  const hasManifest = disk instanceof Disk
  const differing = hasManifest ? disk.differenceFrom(wanted) : []
  const unknownToBase = new Set(differing.length === 0 || !hasManifest ? [] : disk.differenceFrom(before))
  const stray = differing.filter(path => unknownToBase.has(path))
  const isUnknown = !hasManifest && (base === undefined || status.isUnapplied)
  const isCopying = hasManifest && disk.manifest.Revision === ''
  const strayChanges = isUnknown ? ['unknown files'] : stray.map(path => `stray file ${path}`)
  const isData = (path: string): boolean => comparison.dataPaths.some(one => path === one || path.startsWith(`${one}/`))
  const risks = withRunning(changes.risks, services, comparison.before)
  const { dns, settings } = comparison
  const runningDns = hasManifest ? disk.manifest.DNS.Running : base && dns.before
  return {
    ...status,
    name,
    isUnapplied: status.isUnapplied || isCopying,
    trouble: status.trouble ?? (isCopying ? 'incomplete' : undefined),
    files: wanted,
    changedPaths: [...new Set([...comparison.changedPaths, ...differing])],
    hasStrayFiles: strayChanges.length > 0,
    isCopying,
    drift,
    noManifest: hasManifest ? undefined : disk,
    changes: {
      ...changes,
      edits: [...changes.edits, ...strayChanges],
      changesData: changes.changesData || (status.isServer && (stray.some(isData) || drift.some(isAddedConfig))),
      risks: { ...risks, general: [...strayChanges, ...risks.general] },
    },
    definitions: comparison.difference.definitions,
    before: base === undefined && !hasManifest ? undefined : comparison.before,
    isBeforeIncomplete: (base === undefined && strayChanges.length > 0) || comparison.oldDiagnostics.length > 0,
    after: comparison.after,
    lostSettings: lostByEdits(runningDns ?? {}, dns.after, settings),
    requiresPassing: settings.some(({ key, written }) => key === 'dns_config.only_passing' && written === true),
    sourceOf: comparison.sourceOf,
  }
}

/** Nothing is known about a config file that was added on the machine, so it may declare data. */
const isAddedConfig = ({ kind, path }: DriftedFile): boolean =>
  kind === 'added' && isConfigFile(/^(?:common|hosts\/[^/]+)\/([^/]+)$/.exec(path)?.[1] ?? '')
