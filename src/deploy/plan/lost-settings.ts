// Finds the settings whose change would take all names away from the clients of one agent.
import { isLoopback } from '../../lib/net/listen.js'
import { dnsKeys, type DnsKey, type DnsSettings } from '../../model/manifest.js'

export interface LostSetting {
  /** `KEY=VALUE`, with the value that the agent runs now. */
  readonly name: string
  /** Where the commit sets the new value; '' if it sets none. */
  readonly origin: string
}

/** A setting that a commit changes on a host. */
interface Edit {
  readonly key: string
  readonly at?: { readonly file: string; readonly line: number }
}

/**
 * Applies only the edits, because files outside the repository may set the other keys.
 * @param committed the settings that the commit's files alone would give
 */
export function lostByEdits(
  running: DnsSettings,
  committed: DnsSettings,
  edits: readonly Edit[],
): readonly LostSetting[] {
  const editOf = (key: DnsKey): Edit | undefined =>
    edits.find(one => one.key === key || (key === 'addresses.dns' && one.key === 'client_addr'))
  const edited = Object.fromEntries(dnsKeys.filter(editOf).map(key => [key, committed[key] ?? running[key]]))
  return lostSettings(running, { ...running, ...edited }, key => editOf(key)?.at)
}

export function lostSettings(
  running: DnsSettings,
  next: DnsSettings,
  positionOf: (key: DnsKey) => Edit['at'] = () => undefined,
): readonly LostSetting[] {
  if (running['ports.dns']?.[0] === '-1') return []
  return dnsKeys.flatMap(key => {
    const at = positionOf(key)
    const lost = (running[key] ?? []).filter(value => !remains(key, value, next))
    return lost.map(value => ({ name: `${key}=${value}`.toLowerCase(), origin: at ? `${at.file}:${at.line}` : '' }))
  })
}

function remains(key: DnsKey, value: string, next: DnsSettings): boolean {
  const values = next[key] ?? []
  if (key === 'domain' || key === 'alt_domain') return [next.domain, next.alt_domain].flat().includes(value)
  if (key === 'recursors') return values.length > 0
  if (key !== 'addresses.dns' || values.includes(value)) return values.includes(value)
  // A wildcard serves only the addresses that an interface has, and 127.0.0.53 is usually none of those.
  if (isLoopback(value) && !['127.0.0.1', '::1'].includes(value)) return false
  return values.includes('::') || (values.includes('0.0.0.0') && !value.includes(':'))
}
