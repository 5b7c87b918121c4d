// Finds what the hosts that have passed with the commit's files prove for the others.
import { fileAt, ownPrefix, stateOf } from '../layout/host-files.js'
import { concernedBy, provenBy } from '../stages/one-host-at-risk.js'
import type { Host, Passed } from './types.js'

/** The hosts that have passed in an earlier run. */
export const passedEarlier = (hosts: readonly Host[]): readonly Passed[] =>
  hosts
    .filter(({ changedPaths, hasStrayFiles }) => changedPaths.length === 0 && !hasStrayFiles)
    .filter(({ absence, trouble, isUnapplied }) => absence === undefined && trouble === undefined && !isUnapplied)
    .map(host => ({ host, unverified: host.unverified }))

export function withProofs(hosts: readonly Host[], passed: readonly Passed[]): readonly Host[] {
  return hosts.map(host => {
    const { edits, removals, risks } = host.changes
    const open = new Set([...edits, ...removals, ...concernedBy(risks)])
    const proven = new Set<string>()
    for (const { host: prover, unverified } of passed) {
      if (open.size === 0) break
      if (unverified === 'all') continue
      for (const name of namesProvenBy(prover, host, open).filter(one => !isAmong(one, unverified))) {
        open.delete(name)
        proven.add(name)
      }
    }
    return { ...host, changes: { ...host.changes, proven } }
  })
}

/** A tag is unverified if its service is. */
const isAmong = (name: string, services: readonly string[]): boolean =>
  services.some(service => name === service || name.endsWith(service.replace(/^service /, '.')))

function namesProvenBy(prover: Host, host: Host, names: ReadonlySet<string>): readonly string[] {
  const { risks } = host.changes
  if (host.hasStrayFiles || !host.changedPaths.every(path => hasSameResult(prover, host, path))) {
    const services = [...concernedBy(risks)].filter(service => names.has(service))
    return provenBy(prover.changes.risks, risks, services)
  }
  // A setting is proven by any agent. A service, a template or a watch must also run there.
  const runs = ({ definitions, changes }: Host, name: string): boolean =>
    definitions.has(name) || changes.risks.services.has(name)
  return [...names].filter(name => !runs(host, name) || runs(prover, name))
}

/** A host that lacks a deleted file may never have had it, so the rest of that directory must be equal too. */
function hasSameResult(prover: Host, host: Host, path: string): boolean {
  const directory = path.startsWith(ownPrefix) ? 'own' : 'common'
  if (prover.files[directory].identity === host.files[directory].identity) return true
  const wanted = fileAt(host.files, '*', path)
  const found = fileAt(prover.files, '*', path)
  return wanted !== undefined && found !== undefined && stateOf(wanted) === stateOf(found)
}
