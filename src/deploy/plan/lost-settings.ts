// Finds the settings by which a commit would take all names away from the clients of one agent.
import { isWildcard } from '../../lib/net/listen.js'
import type { DnsSettings } from '../../model/manifest.js'

export interface LostSetting {
  /** `KEY=VALUE`, with the value that the agent runs now. */
  readonly name: string
  /** Where the commit sets the new value; '' if it only removes the old one. */
  readonly origin: string
}

/** A changed setting of a host. */
interface Edit {
  readonly key: string
  readonly at?: { readonly file: string; readonly line: number }
}

/** Each field of {@link DnsSettings} follows these keys. */
const keys = {
  Domain: ['domain'],
  AltDomain: ['alt_domain'],
  Datacenter: ['datacenter'],
  Addresses: ['addresses.dns', 'client_addr'],
  Port: ['ports.dns'],
} as const

/**
 * Applies only the edits, because files outside the repository may set the other keys.
 * @param committed the settings that the commit's files alone would give
 */
export function lostSettings(
  running: DnsSettings,
  committed: DnsSettings,
  edits: readonly Edit[],
): readonly LostSetting[] {
  if (running.Port < 0) return []
  const editOf = (field: keyof DnsSettings) => edits.find(({ key }) => keys[field].some(one => one === key))
  const next = <Field extends keyof DnsSettings>(field: Field): DnsSettings[Field] =>
    (editOf(field) === undefined ? running : committed)[field]
  const domains = ['', next('Domain'), next('AltDomain')]
  const addresses = addressesIn(next('Addresses'))
  const remains: Record<keyof DnsSettings, boolean> = {
    Domain: domains.includes(running.Domain),
    AltDomain: domains.includes(running.AltDomain),
    Datacenter: next('Datacenter') === running.Datacenter,
    Addresses: addresses.some(isWildcard) || addressesIn(running.Addresses).every(one => addresses.includes(one)),
    Port: next('Port') === running.Port,
  }
  return (Object.keys(keys) as (keyof DnsSettings)[])
    .filter(field => !remains[field])
    .map(field => {
      const { at } = editOf(field) ?? {}
      // A trailer separates its names by spaces and commas.
      const value = String(running[field]).replace(/[\s,]+/g, '+')
      return { name: `${keys[field][0]}=${value}`.toLowerCase(), origin: at ? `${at.file}:${at.line}` : '' }
    })
}

/** A template counts as one address. */
const addressesIn = (text: string): readonly string[] => text.match(/\{\{.*?\}\}|\S+/g) ?? []
