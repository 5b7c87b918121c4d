import type { Settings } from '../../config/index.js'
import type { DnsSettings } from '../../model/manifest.js'

export const dnsSettingsOf = ({ domain, altDomain, datacenter, writtenAddresses, ports }: Settings): DnsSettings => ({
  Domain: domain,
  AltDomain: altDomain,
  Datacenter: datacenter,
  Addresses: writtenAddresses.dns.text,
  Port: ports.dns,
})
