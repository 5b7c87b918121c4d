import {
  compareTarget,
  diagnosticJson,
  expandEnvFlag,
  hostTargets,
  lostServices,
  maskExpanded,
  mergeDiagnostics,
  serviceNames,
  singleTarget,
  type Diagnostic,
  type PlanTarget,
  type ServiceNames,
} from '../../config/index.js'
import {
  compareFleets,
  deploymentStages,
  hostChanges,
  hostDifference,
  OtherFiles,
  stageConflicts,
  type HostDifference,
} from '../../deploy/index.js'
import { MusterError } from '../../lib/errors.js'
import { tryStat } from '../../lib/fs/file-signature.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import { hasWildcard } from '../../lib/text/wildcard.js'
import type { Io } from '../output/io.js'
import { allDiagnostics } from './all-diagnostics.js'
import type { ChangeReport } from './changes.js'
import { isFleetDirectory } from './is-fleet-directory.js'
import { changesOfHosts, type HostPlan } from './host-changes.js'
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
  const wantsStages = flagIsSet(flags, 'stages')
  const isFleet = !flags.values.has('hosts') && !flags.values.has('shared') && [oldPath, newPath].some(isFleetDirectory)
  const { plans, ofLayout, ofOld, ofNew } = await (isFleet ? plansOfFleet : plansOfPaths)(oldPath, newPath, flags, io)
  const report = changesOfHosts(plans)
  // An invalid file may hold the instances that seem to be lost.
  const isValid = ofNew.every(({ severity }) => severity !== 'error')
  const lost = isValid ? lostServices(new Map(plans.map(({ host = '', services }) => [host, services]))) : []
  const changesByHost = isValid && wantsStages ? hostChanges(plans.flatMap(({ difference }) => difference ?? [])) : []
  const stages = deploymentStages(changesByHost)
  return {
    ...report,
    ...(flagIsSet(flags, expandEnvFlag.name) && { ExpandsEnv: true }),
    Diagnostics: [
      ...ofLayout,
      // No error in OLD may prevent the deployment of its fix.
      ...(wantsStages ? ofOld.map(asWarning) : ofOld),
      ...ofNew,
      ...stageConflicts(changesByHost, stages),
    ].map(one => diagnosticJson(withRootAdvice(one))),
    ...(report.Hosts !== undefined && { LostServices: lost.map(([Name, Hosts]) => ({ Name, Hosts })) }),
    ...(wantsStages && { Stages: stages }),
  }
}

interface Plans extends Readonly<Record<'ofLayout' | 'ofOld' | 'ofNew', readonly Diagnostic[]>> {
  readonly plans: readonly (HostPlan & {
    readonly services: ServiceNames
    readonly difference: HostDifference | undefined
  })[]
}

async function plansOfFleet(oldPath: string, newPath: string, flags: ParsedFlags, io: Io): Promise<Plans> {
  if (tryStat(oldPath)?.isDirectory() !== true) throw new MusterError('USAGE', `there is no directory ${oldPath}`)
  const { comparisons, diagnostics } = await compareFleets(oldPath, newPath, expansionOf(flags, io))
  const pattern = comparisons.find(({ host }) => hasWildcard(host))?.host
  if (pattern !== undefined && flagIsSet(flags, 'stages'))
    throw new MusterError('USAGE', `-stages cannot know the hosts that match ${JSON.stringify(pattern)}`, {
      hint: '"muster deploy -dry-run" asks the cluster, and prints the stages',
    })
  const ofOld = mergeDiagnostics(comparisons.map(one => ({ own: one.host, diagnostics: one.oldDiagnostics })))
  return { plans: comparisons, ofLayout: [], ofOld, ofNew: diagnostics }
}

async function plansOfPaths(oldPath: string, newPath: string, flags: ParsedFlags, io: Io): Promise<Plans> {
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
  return {
    plans,
    ofLayout: diagnostics,
    ofOld: mergeDiagnostics(plans.flatMap(plan => plan.ofOld)),
    ofNew: mergeDiagnostics(plans.flatMap(plan => plan.ofNew)),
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
