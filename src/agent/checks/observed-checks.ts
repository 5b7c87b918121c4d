import type { CheckRunner } from '../../checks/index.js'
import type { CheckDefinition } from '../../config/index.js'
import type { ObservedCheck } from '../../model/observed-check.js'
import { asFailing } from '../../model/run-record.js'
import { isAdvisory } from '../api.js'
import type { LocalState } from '../local-state.js'
import { fileKind } from '../sources/files/kind.js'
import { isInMaintenance } from './maintenance.js'
import { identityOf } from './same-check.js'
import type { TagChecks } from './tag-checks.js'

type CheckKey = Pick<ObservedCheck, 'key' | 'version' | 'kind'>

const keys = new WeakMap<CheckDefinition, CheckKey>()

/** An application addresses a TTL check by its ID. Any other check is identified by what it does. */
export function checkKeyOf(definition: CheckDefinition): CheckKey {
  const known = keys.get(definition)
  if (known !== undefined) return known
  const { type, serviceId, hash } = identityOf(definition)
  const key: CheckKey =
    type === 'ttl'
      ? { key: `ttl ${definition.id}`, version: hash, kind: 'ttl' }
      : { key: `check ${hash} ${serviceId}`, kind: 'polled' }
  keys.set(definition, key)
  return key
}

interface RunningChecks {
  readonly local: LocalState
  readonly runner: CheckRunner
  readonly tagChecks: TagChecks
}

/** Runs the checks in files again within the next seconds. */
export function rerunChecks({ local, runner, tagChecks }: RunningChecks): void {
  runner.rerun(id => local.checks().get(id)?.origin.source === fileKind)
  tagChecks.rerun()
}

/**
 * Returns the checks of files and containers that decide about traffic.
 * @param onlyPassing whether a warning removes an instance from DNS
 */
export function observeChecks(
  { local, runner, tagChecks }: RunningChecks,
  onlyPassing: boolean,
): readonly ObservedCheck[] {
  const observed = [...tagChecks.observe()]
  for (const check of local.checks().values()) {
    const { id, definition, origin, type } = check
    if (definition === undefined || !origin.source.isDeclarative || isAdvisory(check)) continue
    const isFromFile = origin.source === fileKind
    // These never run, so there is nothing to wait for.
    if (!isFromFile && (type === 'ttl' || type === 'container')) continue
    const { key, version = '', kind } = checkKeyOf(definition)
    const isHarmfulWarning = onlyPassing && check.status === 'warning'
    observed.push({
      key,
      version,
      kind: isFromFile ? kind : 'container',
      id,
      service: check.serviceName,
      runs: isHarmfulWarning ? asFailing(runner.runsOf(id)) : runner.runsOf(id),
      isCritical: check.status === 'critical' || isHarmfulWarning,
      isInMaintenance: isInMaintenance(local, check.serviceId),
    })
  }
  return observed
}
