import type { HostChanges } from './batches.js'
import { declaredData } from './definitions.js'
import type { ChangedFile, HostDifference } from './host-difference.js'

/**
 * Chooses the canaries for each changed file, beyond those that its risks require: the hosts whose definitions mention
 * it. A file that no host mentions may be a library, so any program may use it. If none of the hosts that receive the
 * file starts a program, it is a change on all of them.
 */
export function hostChanges(hosts: readonly HostDifference[]): readonly HostChanges[] {
  const mentioned = new Set<string>()
  const nearPrograms = new Set<string>()
  for (const { files, programs } of hosts)
    for (const { name, isMentioned } of files) {
      if (isMentioned) mentioned.add(name)
      if (programs.length > 0) nearPrograms.add(name)
    }
  return hosts.map(({ host, edits, removals, gains, losses, files, programs, reads, readersOfNewKeys, risks }) => {
    const changesOf = ({ name, users }: ChangedFile): readonly string[] => {
      if (!mentioned.has(name) && !nearPrograms.has(name)) return [name]
      const affected = mentioned.has(name) ? users : programs
      // A file that only declared data uses is part of that data, and needs no canary.
      return affected.every(user => user === declaredData) ? affected : [name, ...affected]
    }
    const all = new Set([...edits, ...files.flatMap(changesOf)])
    const changesData = all.delete(declaredData)
    const needs = [...new Set(reads.flatMap(([name, source]) => (all.has(name) ? source : [])))]
    return {
      host,
      edits: [...all],
      removals: [...new Set(removals)],
      gains,
      losses,
      needs,
      readersOfNewKeys,
      changesData,
      risks,
    }
  })
}
