import { grouped } from '../../lib/data/grouped.js'
import { count } from '../../lib/text/count.js'
import { printable } from '../../lib/text/printable.js'
import { type PruneReport, type AbsentObject, accessKinds } from '../../migration/import/index.js'

/** Applies only to retained data. What may be deleted, and every ACL object, is always listed. */
const maxRetainedNames = 20

export const pruneJson = ({ absent, obstacles, unrecorded }: PruneReport): object => ({
  NotInSource: absent.map(({ object: { kind, name }, state, why }) => ({
    Kind: kind,
    Name: name,
    State: state,
    Why: why,
  })),
  CannotPrune: obstacles,
  Unrecorded: unrecorded,
})

function headingOf({ object: { kind }, state, why }: AbsentObject): string {
  if (state === 'retained') return `${kind} that only the destination has, retained (${why}):`
  return `${kind} that the source no longer has, ${state === 'deleted' ? 'deleted' : 'to delete with -prune'}:`
}

function lineOf({ object: { name, description = '' }, state }: AbsentObject): string {
  const label = description === '' ? name : `${name} (${description})`
  return `  ${state === 'retained' ? '?' : '-'} ${printable(label)}\n`
}

const isEssential = ({ object, state }: AbsentObject): boolean =>
  state !== 'retained' || accessKinds.some(({ title }) => title === object.kind)

export const absentText = ({ absent }: PruneReport): string =>
  [...grouped(absent, headingOf)]
    .map(([heading, group]) => {
      const shown = group.filter((one, i) => i < maxRetainedNames || isEssential(one))
      const more =
        shown.length < group.length ? `  and ${group.length - shown.length} more; -format=json lists all\n` : ''
      return `${heading}\n${shown.map(lineOf).join('')}${more}`
    })
    .join('')

export function pruneProblems({ obstacles, unrecorded }: PruneReport, prunes: boolean): string {
  const start = prunes ? 'Error: -prune deletes nothing' : '  note: -prune would delete nothing'
  const lines = obstacles.map(obstacle => `${start}: ${printable(obstacle)}\n`)
  if (unrecorded > 0)
    lines.push(`  note: the import record is full; -prune will not delete ${count(unrecorded, 'object')}\n`)
  return lines.join('')
}
