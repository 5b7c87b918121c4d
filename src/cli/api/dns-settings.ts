import type { SettingJson } from '../../model/api/config.js'
import { byService } from '../../model/catalog/by-service.js'
import type { ServeCritical } from '../../model/catalog/serve-critical.js'

/** The route that has an agent's settings. It requires `agent:read`. */
export const settingsPath = '/v1/agent/config/settings'

/** The settings that decide which instances an agent's DNS serves. */
export interface DnsSettings {
  readonly onlyPassing: boolean
  readonly serveCritical: (service: string) => ServeCritical
}

export function dnsSettingsOf(rows: readonly SettingJson[]): DnsSettings {
  const setting = (key: string): unknown => rows.find(({ Key }) => Key === `dns_config.${key}`)?.Value
  const configured = (setting('serve_critical') ?? {}) as Record<string, ServeCritical>
  const lookUp = byService<ServeCritical>(configured, false)
  return { onlyPassing: setting('only_passing') === true, serveCritical: service => lookUp(service.toLowerCase()) }
}
