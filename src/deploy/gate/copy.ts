// Finds the start and the end of a deployment's copy. A copy may start by emptying `REVISION`, and ends by writing it.
import type { GateState, Revisions } from './state.js'
import { failuresAfter } from './suspects.js'

/** A file that changed longer than this before `REVISION` is no part of that deployment. In milliseconds. */
const maxCopyMs = 300_000

/** A `REVISION` that has always been empty does not count, because it may only be there to delay removals. */
export const isCopying = ({ arrived, loaded }: Pick<GateState, 'arrived' | 'loaded'>): boolean =>
  [...loaded].some(([directory, revision]) => revision === '' && arrived.has(directory))

export const startsCopy = (state: GateState, revisions: Revisions): boolean =>
  !isCopying(state) && isCopying({ arrived: state.arrived, loaded: revisions })

/** Returns the new revisions. One that returns after a copy is new too, since the files may have differed meanwhile. */
export const arrivalsIn = ({ arrived, loaded }: GateState, revisions: Revisions) =>
  [...revisions].filter(
    ([directory, revision]) => revision !== '' && (revision !== arrived.get(directory) || loaded.get(directory) === ''),
  )

/**
 * A script that a deployment has broken may fail before `REVISION` changes. If a load of these revisions needs to know
 * when the copy started, this returns the time after which to search for changed files.
 */
export function copySearchStart(state: GateState, revisions: Revisions, now: number): number | undefined {
  const isMarked = startsCopy(state, revisions)
  if (!isMarked && (isCopying(state) || arrivalsIn(state, revisions).length === 0)) return undefined
  const earliest = Math.max(state.arrivedAt, now - maxCopyMs)
  const failures = failuresAfter(state.checks, earliest)
  if (failures.length === 0) return undefined
  if (!isMarked) return earliest
  // The previous copy may have rewritten files after its `REVISION`. They did no harm if the checks passed afterwards.
  const passedAt = failures.reduce((first, { check }) => Math.min(first, check?.runs.passedAt ?? earliest), now)
  return Math.max(earliest, passedAt)
}
