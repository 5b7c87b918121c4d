export { DnsServer, type DnsAddress, type DnsServerDeps } from './server.js'
export { lookup } from './lookup.js'
export type { DnsViews } from './lookup-context.js'
export { DnsPermissions, queryResultFilter, type DnsDenialListener } from './permissions.js'
