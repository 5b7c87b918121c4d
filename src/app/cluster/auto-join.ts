import { AutoJoin, isLookup } from '../../auto-join/index.js'
import type { ClusterDeps } from './deps.js'

type AutoJoinDeps = Pick<ClusterDeps, 'settings' | 'secrets' | 'clock' | 'random' | 'log' | 'closers'>

/** Splits `retry_join` or `retry_join_wan` into plain addresses and an `AutoJoin` for its lookups, if any. */
export function openAutoJoin(
  { settings: { cluster }, secrets, clock, random, log, closers }: AutoJoinDeps,
  scope: 'lan' | 'wan',
): { readonly addresses: readonly string[]; readonly autoJoin: AutoJoin | undefined } {
  const all = scope === 'lan' ? cluster.retryJoin : cluster.retryJoinWan
  const interval = scope === 'lan' ? cluster.retryInterval : cluster.retryIntervalWan
  const entries = all.filter(isLookup)
  const addresses = all.filter(entry => !isLookup(entry))
  if (entries.length === 0) return { addresses, autoJoin: undefined }
  const scopedLog = log.child(scope === 'lan' ? 'cluster' : 'wan')
  const autoJoin = new AutoJoin({ entries, interval, env: process.env, secrets, clock, random, log: scopedLog })
  closers.own(`auto-join (${scope})`, autoJoin)
  return { addresses, autoJoin }
}
