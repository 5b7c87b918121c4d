import {
  compareTarget,
  diagnosticJson,
  expandEnvFlag,
  hostTargets,
  lostServices,
  maskExpanded,
  mergeDiagnostics,
  restartJson,
  serviceNames,
  singleTarget,
  type Diagnostic,
  type PlanTarget,
} from '../../config/index.js'
import { deploymentStages, hostChanges, hostDifference, OtherFiles, stageConflicts } from '../../deploy/index.js'
import { MusterError } from '../../lib/errors.js'
import { tryStat } from '../../lib/fs/file-signature.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import type { Io } from '../output/io.js'
import { allDiagnostics } from './all-diagnostics.js'
import type { ChangeReport, OnHosts } from './changes.js'
import { expansionOf } from './expansion.js'
import { withRootAdvice } from './permission.js'

const layoutHint = 'subdirectories are not compared; if each machine has one, pass -hosts and -shared'

const suggestsLayout = ({ code, at }: Diagnostic): boolean =>
  code === 'empty-directory' || (code === 'skipped-file' && tryStat(at?.file ?? '')?.isDirectory() === true)

/** The report of `plan OLD NEW`. */
export async function planOfCheckouts(
  oldPath: string,
  newPath: string,
  flags: ParsedFlags,
  io: Io,
): Promise<ChangeReport> {
  const hosts = flagValue(flags, 'hosts')
  const shared = flags.values.get('shared') ?? []
  const wantsStages = flagIsSet(flags, 'stages')
  if (hosts === undefined && (shared.length > 0 || wantsStages))
    throw new MusterError('USAGE', `${wantsStages ? '-stages' : '-shared'} requires -hosts`, {
      hint: 'add -hosts=DIR, where DIR has a subdirectory for each machine',
    })
  const whole = singleTarget(oldPath, newPath)
  const { targets, diagnostics } =
    hosts === undefined
      ? { targets: [whole], diagnostics: [] }
      : hostTargets(whole, hosts, shared, { mayBeEmpty: wantsStages })
  const otherFiles = wantsStages ? new OtherFiles() : undefined
  const plans = []
  for (const target of targets) plans.push(await planOf(target, expansionOf(flags, io), otherFiles))
  const ofOld = mergeDiagnostics(plans.flatMap(plan => plan.ofOld))
  const ofNew = mergeDiagnostics(plans.flatMap(plan => plan.ofNew))
  // An invalid file may hold the instances that seem to be lost.
  const isValid = ofNew.every(({ severity }) => severity !== 'error')
  const lost = isValid ? lostServices(new Map(plans.map(({ host = '', services }) => [host, services]))) : []
  const changesByHost = isValid ? hostChanges(plans.flatMap(({ difference }) => difference ?? [])) : []
  const stages = deploymentStages(changesByHost)
  const settings = mergeRows(plans.map(plan => [plan.host, plan.settings]))
  return {
    Outcome: 'planned',
    ...(flagIsSet(flags, expandEnvFlag.name) && { ExpandsEnv: true }),
    ...(hosts !== undefined && { Hosts: targets.flatMap(({ host }) => host ?? []) }),
    Changes: mergeRows(plans.map(plan => [plan.host, plan.changes])).map(([{ row }, on]) => ({ ...row, ...on })),
    Settings: [...new Set(settings.flatMap(([{ key, needsRestart }]) => (needsRestart ? [] : key)))],
    NeedsRestart: settings.flatMap(([one, on]) => (one.needsRestart ? { ...restartJson(one), ...on } : [])),
    Diagnostics: [
      ...diagnostics,
      // No error in OLD may prevent the deployment of its fix.
      ...(wantsStages ? ofOld.map(asWarning) : ofOld),
      ...ofNew,
      ...stageConflicts(changesByHost, stages),
    ].map(one => diagnosticJson(withRootAdvice(one))),
    SettingValues: settings.map(([{ key, running, written }, on]) => ({ Key: key, Old: running, New: written, ...on })),
    ...(hosts !== undefined && { LostServices: lost.map(([Name, Hosts]) => ({ Name, Hosts })) }),
    ...(wantsStages && { Stages: stages }),
  }
}

const asWarning = (diagnostic: Diagnostic): Diagnostic => ({ ...diagnostic, severity: 'warning' })

/**
 * Retains nothing of the loaded files, since there may be thousands of hosts.
 * @param otherFiles only for -stages
 */
async function planOf(target: PlanTarget, options: ReturnType<typeof expansionOf>, otherFiles: OtherFiles | undefined) {
  const { host, before, after } = target
  const { changes, settings, comparison, oldDiagnostics, validation, secrets } = compareTarget(target, options)
  const diagnostics = maskExpanded(await allDiagnostics(validation, after.paths), secrets).map(one =>
    host === undefined && suggestsLayout(one) ? { ...one, hint: layoutHint } : one,
  )
  return {
    host,
    changes,
    settings,
    services: serviceNames(comparison),
    difference: otherFiles && after.paths.length > 0 ? hostDifference(target, comparison, otherFiles) : undefined,
    ofOld: before.paths.slice(-1).map(own => ({ own, diagnostics: oldDiagnostics })),
    ofNew: after.paths.slice(-1).map(own => ({ own, diagnostics })),
  }
}

/** Returns the first of the rows that have the same identity, with the hosts of all of them. */
function mergeRows<Row extends { readonly identity: string }>(
  all: readonly (readonly [host: string | undefined, rows: readonly Row[]])[],
): readonly (readonly [Row, OnHosts])[] {
  const merged = new Map<string, { row: Row; hosts: Set<string> }>()
  for (const [host, rows] of all)
    for (const row of rows) {
      const same = merged.get(row.identity) ?? { row, hosts: new Set() }
      if (host !== undefined) same.hosts.add(host)
      merged.set(row.identity, same)
    }
  return [...merged.values()].map(({ row, hosts }) => [row, hosts.size === 0 ? {} : { Hosts: [...hosts] }])
}
