// Compares two versions of a host's files, and retains nothing of the loaded configurations.
import {
  compareTarget,
  dnsSettingsOf,
  serviceNames,
  type ConfigLoadOptions,
  type ConfigVersion,
  type Diagnostic,
  type ServiceNames,
} from '../../config/index.js'
import type { DnsSettings } from '../../model/manifest.js'
import { differingPaths, fileAt, ownPrefix, statesOf } from '../layout/host-files.js'
import { declaredNames, type DeclaredNames } from '../plan/declared-names.js'
import type { Host } from '../plan/types.js'
import { hostDifference, type HostDifference } from '../stages/host-difference.js'
import type { OtherFiles } from '../stages/other-files.js'
import type { Unpacked } from './unpacked.js'

type Compared = ReturnType<typeof compareTarget>
type ChangeRow = Compared['changes'][number]

export interface HostComparison extends Pick<Compared, 'changes' | 'settings'> {
  readonly host: string
  readonly services: ServiceNames
  readonly difference: HostDifference
  readonly before: DeclaredNames
  readonly after: DeclaredNames
  readonly dns: Readonly<Record<keyof Sides, DnsSettings>>
  readonly sourceOf: Host['sourceOf']
  /** The paths that differ, with {@link ownPrefix}. */
  readonly changedPaths: readonly string[]
  /** The files and directories that hold declared data on either side, in the same form. */
  readonly dataPaths: readonly string[]
  readonly oldDiagnostics: readonly Diagnostic[]
}

export interface Sides {
  readonly before: Unpacked
  readonly after: Unpacked
}

/** Returns a function that gives the comparison for any host with the same files. */
export function compareHost(
  sides: Sides,
  options: ConfigLoadOptions,
  otherFiles: OtherFiles,
): (host: string, sides: Sides) => HostComparison {
  const { name } = sides.after.location
  const target = { host: name, before: sides.before.side, after: sides.after.side }
  const { changes, settings, comparison, oldDiagnostics } = compareTarget(target, options)
  const changedPaths = differingPaths(statesOf(sides.before.files), statesOf(sides.after.files))
  const difference = hostDifference(target, comparison, otherFiles)
  const services = serviceNames(comparison)
  const before = declaredNames(comparison.before)
  const after = declaredNames(comparison.after)
  const dns = { before: dnsOf(comparison.before), after: dnsOf(comparison.after) }
  const dataPaths = [comparison.before, comparison.after]
    .flatMap(dataPathsOf)
    .map(one => one.replace(`hosts/${name}/`, ownPrefix))
  const isRead = new Set(
    [comparison.before, comparison.after].flatMap(({ load, files }) =>
      load.files.map(one => files.nameOf(one.path).replace(`hosts/${name}/`, ownPrefix)),
    ),
  )
  const otherPaths = changedPaths.filter(one => !isRead.has(one))
  const rows = changes.filter(({ row }) => row.Kind !== 'file')
  return (host, own) => ({
    host,
    changes: [...rows.map(row => restoredRow(row, own)), ...otherPaths.map(one => fileRow(one, own))],
    settings: settings.map(one => ({
      ...one,
      ...(one.at && { at: { ...one.at, file: own.after.sourceOf(one.at.file) } }),
      running: restored(one.running, own),
      written: restored(one.written, own),
    })),
    services,
    difference: { ...difference, host },
    before,
    after,
    dns,
    sourceOf: origin => own.before.sourceOf(origin),
    changedPaths,
    dataPaths,
    oldDiagnostics: oldDiagnostics.map(one =>
      own.before.restore({ ...one, message: one.message.replace(`${target.before.root} `, 'OLD ') }),
    ),
  })
}

/** Only the machine knows what an address template yields. */
function dnsOf({ load: { settings } }: ConfigVersion): DnsSettings {
  if (settings === undefined) return {}
  const all = dnsSettingsOf(settings)
  const { 'addresses.dns': _, ...others } = all
  return settings.writtenAddresses.dns.text.includes('{{') ? others : all
}

function dataPathsOf(version: ConfigVersion): readonly string[] {
  const { objects, access } = version.load.declared
  const files = new Set([...objects.values(), ...access.values()].map(({ origin }) => origin.file))
  return [...files, ...version.keySources()].map(file => version.files.nameOf(file))
}

const restored = (value: unknown, { after }: Sides): unknown =>
  typeof value === 'string' ? after.asWritten(value) : value

/** Rows are equal if they read the same, apart from the directory of the host. */
function restoredRow({ row }: ChangeRow, { before, after }: Sides): ChangeRow {
  const Origin = (row.Op === 'remove' ? before : after).sourceOf(row.Origin)
  const Details = row.Details?.map(line => after.asWritten(line))
  const ID = after.asWritten(row.ID)
  return {
    row: { ...row, ID, Origin, ...(Details && { Details }) },
    identity: JSON.stringify([row.Op, row.Kind, ID, Details, Origin.replace(/hosts\/[^/]+/, '')]),
  }
}

function fileRow(file: string, { before, after }: Sides): ChangeRow {
  const old = fileAt(before.files, '*', file)
  const current = fileAt(after.files, '*', file)
  const change = old === undefined ? 'add' : 'change'
  const Op = current === undefined ? 'remove' : change
  const Origin = (current ?? old)?.source ?? ''
  return {
    row: { Op, Kind: 'file', ID: file, Origin },
    identity: JSON.stringify([Op, file, current?.hash, Origin.replace(/hosts\/[^/]+/, '')]),
  }
}
