import type { Test } from 'tap'
import { DenialTracker } from '../../../src/policy/index.js'
import { TokenPermissions } from '../../../src/acl/store/index.js'
import type { Catalog } from '../../../src/catalog/index.js'
import { collectDenials } from '../../../src/cluster/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import type { Settings } from '../../../src/config/index.js'
import type { HttpServerOptions } from '../../../src/http/index.js'
import { providerFetch, Logins } from '../../../src/acl/auth/index.js'

const nobody = { call: () => Promise.reject(new Error('there is no other agent')) }

/** The local credential of every server with ACLs. No file has it. */
export const localCredential = { secret: 'a'.repeat(64), path: '/none', write: () => Promise.resolve() }

/** Builds the ACL options of an HTTP server. The default policy is deny, unless the settings enable ACLs. */
export function aclFor(
  t: Test,
  catalog: Catalog,
  { datacenter, acl }: Settings,
): Pick<HttpServerOptions, 'acl' | 'access'> {
  const closing = new AbortController()
  t.teardown(() => {
    closing.abort()
  })
  const now = (): number => systemClock.now()
  const defaultPolicy = acl.enabled ? acl.defaultPolicy : 'deny'
  const permissions = new TokenPermissions({ state: catalog, datacenter, defaultPolicy, now })
  const denials = new DenialTracker(now, () => undefined)
  return {
    acl: {
      permissions,
      collectDenials: accessor =>
        collectDenials({ local: denials, servers: () => [], id: '', rpc: nobody, clock: systemClock }, accessor),
      logins: new Logins({ catalog, datacenter, providerFetch, clock: systemClock, closing: closing.signal }),
      defaultPolicy: 'deny',
      downPolicy: 'extend-cache',
    },
    access: {
      permissions,
      denials,
      localCredential,
      nodeName: 'n1',
      tokens: { ...acl.tokens, set: () => Promise.resolve(false) },
    },
  }
}
