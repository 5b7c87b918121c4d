import type { CheckDefinition } from '../../config/index.js'
import { renamedTtlCheck } from '../../model/catalog/generated-ids.js'
import { serviceGroup, type CheckListing, type ObservedCheck } from '../../model/observed-check.js'
import { asFailing, noRuns } from '../../model/run-record.js'
import { isAdvisory, type LocalCheck } from '../api.js'
import type { LocalState } from '../local-state.js'
import { ApiRecords } from '../reconcile/api-records.js'
import { desiredState } from '../reconcile/desired-state.js'
import type { Reconciler } from '../reconcile/reconciler.js'
import { fileKind } from '../sources/files/kind.js'
import type { ChangedChecks } from './check-changes.js'
import { isInMaintenance } from './maintenance.js'
import { identityOf } from './same-check.js'
import type { TagChecks } from './tag-checks.js'
import { memoizeWeakly } from '../../lib/data/memoize.js'
import type { CheckRunner } from '../../checks/index.js'

type CheckKey = Pick<ObservedCheck, 'key' | 'version' | 'kind'>

/** An application addresses a TTL check by its ID. Any other check is identified by what it does. */
export const checkKeyOf = memoizeWeakly((definition: CheckDefinition): CheckKey => {
  const { type, serviceId, hash } = identityOf(definition)
  return type === 'ttl'
    ? { key: `ttl ${definition.id}`, version: hash, kind: 'ttl' }
    : { key: `check ${hash} ${serviceId}`, kind: 'polled' }
})

interface RunningChecks {
  readonly local: LocalState
  readonly runner: CheckRunner
  readonly tagChecks: TagChecks
  readonly reconciler: Reconciler
}

/** Runs the checks in files again within the next seconds. */
export function rerunChecks({ local, runner, tagChecks }: RunningChecks): void {
  runner.rerun(id => local.checks().get(id)?.origin.source === fileKind)
  tagChecks.rerun()
}

/**
 * Returns the checks of files and containers that decide about traffic, as far as they may have changed.
 * @param onlyPassing whether a warning removes an instance from DNS
 */
export function observeChecks(running: RunningChecks, changes: ChangedChecks, onlyPassing: boolean): CheckListing {
  const { local, tagChecks, reconciler } = running
  const withRecords = new Set(changes === 'all' || changes.services.size > 0 ? reconciler.servicesWithRecords() : [])
  const services = [
    ...(changes === 'all' ? new Set(['', ...local.services().keys(), ...withRecords]) : changes.services),
  ]
  const others = changes === 'all' ? [] : [...changes.checks].flatMap(id => local.checks().get(id) ?? [])
  const checks: ObservedCheck[] = []
  const add = (check: LocalCheck): void => {
    const observed = observeCheck(running, check, onlyPassing)
    if (observed !== undefined) checks.push(observed)
  }
  for (const serviceId of services) {
    const first = checks.length
    checks.push(...tagChecks.observe(serviceId))
    local.checksOfService(serviceId).forEach(add)
    if (withRecords.has(serviceId)) checks.push(...stoppedChecks(running, serviceId, checks.slice(first)))
  }
  others.forEach(add)
  return { checks, groups: changes === 'all' ? changes : services.map(serviceGroup) }
}

function observeCheck({ local, runner }: RunningChecks, check: LocalCheck, onlyPassing: boolean) {
  const { id, definition, origin, type, serviceId } = check
  if (definition === undefined || !origin.source.isDeclarative || isAdvisory(check)) return undefined
  const isFromFile = origin.source === fileKind
  // These never run, so there is nothing to wait for.
  if (!isFromFile && (type === 'ttl' || type === 'container')) return undefined
  const { key, version = '', kind } = checkKeyOf(definition)
  const isHarmfulWarning = onlyPassing && check.status === 'warning'
  return {
    key,
    group: serviceGroup(serviceId),
    version,
    kind: isFromFile ? kind : 'container',
    id,
    service: check.serviceName,
    runs: isHarmfulWarning ? asFailing(runner.runsOf(id)) : runner.runsOf(id),
    isCritical: check.status === 'critical' || isHarmfulWarning,
    isInMaintenance: isInMaintenance(local, serviceId),
    hasShortId: type === 'ttl' && renamedTtlCheck(`service:${serviceId}`, one => local.checksOfService(one)) === id,
  } satisfies ObservedCheck
}

const noRecords = new ApiRecords()

/** Returns the checks that the files give a service, but that do not run. They will return with a reload. */
function stoppedChecks({ local, reconciler }: RunningChecks, serviceId: string, others: readonly ObservedCheck[]) {
  const { files, nodeAddress } = reconciler
  const { service, checks } = desiredState({ declared: files, records: noRecords, nodeAddress }, serviceId)
  const runningKeys = new Set(others.map(({ key }) => key))
  return checks
    .filter(check => !isAdvisory(check) && !runningKeys.has(checkKeyOf(check.definition).key))
    .map(({ definition }): ObservedCheck => ({
      ...checkKeyOf(definition),
      group: serviceGroup(serviceId),
      id: definition.id,
      service: service?.definition.name ?? '',
      runs: noRuns,
      isCritical: false,
      isInMaintenance: isInMaintenance(local, serviceId),
      isStopped: true,
    }))
}
