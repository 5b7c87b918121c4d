import { networks } from '../lib/net/networks.js'
import type { Settings } from '../config/index.js'
import type { HttpServer } from '../http/index.js'
import type { Logger } from '../lib/telemetry/index.js'

const loopbackNetworks = networks(['127.0.0.0/8', '::1'])

/**
 * Warns once at startup if other machines can reach the HTTP API while ACLs are disabled, which gives them full read
 * and write access.
 */
export function warnIfApiExposed({ acl }: Settings, { addresses }: Pick<HttpServer, 'addresses'>, log: Logger): void {
  const exposed = addresses.filter(({ kind, host }) => kind === 'tcp' && loopbackNetworks?.has(host) === false)
  if (acl.enabled || exposed.length === 0) return
  log.warn('ACLs are disabled: any machine that can reach the HTTP API can read and change everything', {
    addresses: exposed.map(({ url }) => url),
    remedy:
      'add "acl": {"enabled": true, "default_policy": "deny"} to a configuration file, restart, and run "muster acl bootstrap"; or listen on 127.0.0.1 only ("client_addr")',
  })
}
