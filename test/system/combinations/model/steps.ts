import type { Minimum } from './drains.js'
import { withoutDrain } from './drains.js'
import { isHealthy, mirroredBy } from './health.js'
import { checkId, decidingChecks, findInstance, servedAddress } from './state.js'
import type { Check, DnsSettings, Instance, State } from './state.js'

/** How the agent learns of changed files: from `muster reload`, or from its own watcher. */
export type Trigger = 'reload' | 'watcher'

export type Defect = 'duplicate-id' | 'unknown-key' | 'syntax'

/** A step after which the agent must reach a state that the model can compute in advance. */
export type Change =
  /** Adds an instance, or edits the one with that ID. */
  | { readonly kind: 'declare'; readonly instance: Instance; readonly trigger: Trigger }
  | { readonly kind: 'remove'; readonly id: string; readonly trigger: Trigger }
  | { readonly kind: 'move-to-other-file'; readonly id: string; readonly trigger: Trigger }
  /** The application stops, starts, or changes the result of a check. */
  | { readonly kind: 'behave'; readonly instance: Instance }
  | { readonly kind: 'set-dns'; readonly dns: DnsSettings }

export type Step =
  | Change
  | { readonly kind: 'drain'; readonly target: string; readonly minimum: Minimum | undefined }
  | { readonly kind: 'undrain'; readonly target: string; readonly waits: boolean }
  /** Writes a file with settings and a defect, and then takes it back. `id` is the ID that a duplicate repeats. */
  | {
      readonly kind: 'invalid-file'
      readonly isNewFile: boolean
      readonly dns: DnsSettings
      readonly defect: Defect
      readonly id: string
    }

export function stateAfter(state: State, change: Change): State {
  switch (change.kind) {
    case 'declare':
    case 'behave': {
      const others = state.instances.filter(({ id }) => id !== change.instance.id)
      return { ...state, instances: [...others, change.instance] }
    }
    case 'remove': {
      // A service that returns to the files within an hour returns with its maintenance mode.
      const retainsDrain = findInstance(state, change.id)?.source === 'file'
      const next = retainsDrain ? state : withoutDrain(state, change.id)
      return { ...next, instances: state.instances.filter(({ id }) => id !== change.id) }
    }
    case 'move-to-other-file':
      return state
    case 'set-dns':
      return { ...state, dns: change.dns }
  }
}

/** Whether the agent publishes a check of the edited instance before its first result. See "Adding a check". */
function publishesUntestedCheck(before: Instance, after: Instance): boolean {
  const keysOf = (instance: Instance): string => instance.checks.map(({ key }) => key).join()
  if (after.source === 'api') return keysOf(before) !== keysOf(after)
  const added = decidingChecks(after).filter(check => !before.checks.some(({ key }) => key === check.key))
  const hasMoved =
    before.port !== after.port || before.address !== after.address || servedAddress(before) !== servedAddress(after)
  // A check that gets the ID and the kind of a removed check counts as an edit of that check, and retains its status.
  const retainsAdvisoryStatus = (check: Check): boolean =>
    before.checks.some(
      previous =>
        previous.isAdvisory
        && previous.kind === check.kind
        && checkId(before, previous) === checkId(after, check)
        && !after.checks.some(({ key }) => key === previous.key),
    )
  return added.some(check => check.kind === 'ttl' || hasMoved || retainsAdvisoryStatus(check))
}

/** The instances that every lookup must find during a step, each as it is before and after the step. */
export function uninterrupted(before: State, after: State): (readonly [Instance, Instance])[] {
  const mayFlap = (instance: Instance): boolean => {
    const previous = findInstance(before, instance.id)
    return previous === undefined || publishesUntestedCheck(previous, instance)
  }
  const pairs: (readonly [Instance, Instance])[] = []
  for (const instance of after.instances) {
    const previous = findInstance(before, instance.id)
    if (previous === undefined || !isHealthy(before, previous) || !isHealthy(after, instance)) continue
    const mirrored = decidingChecks(instance).flatMap(check => mirroredBy(after, instance, check))
    if (![instance, ...mirrored].some(mayFlap)) pairs.push([previous, instance])
  }
  return pairs
}
