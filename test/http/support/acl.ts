import type { Test } from 'tap'
import { DenialTracker } from '../../../src/acl/policy/index.js'
import { TokenPermissions } from '../../../src/acl/store/index.js'
import type { Catalog } from '../../../src/catalog/index.js'
import { collectDenials } from '../../../src/cluster/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import type { Settings } from '../../../src/config/index.js'
import type { HttpServerOptions } from '../../../src/http/index.js'
import { ask, Logins } from '../../../src/acl/auth/index.js'

const nobody = { call: () => Promise.reject(new Error('there is no other agent')) }

/** Access control over a catalog, whose default policy is deny unless the settings enable ACLs with another. */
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
  const rights = new TokenPermissions({ state: catalog, datacenter, defaultPolicy, now })
  const refusals = new DenialTracker(now, () => undefined)
  return {
    acl: {
      rights,
      refused: accessor =>
        collectDenials({ own: refusals, servers: () => [], id: '', rpc: nobody, clock: systemClock }, accessor),
      logins: new Logins({ catalog, datacenter, ask, clock: systemClock, closing: closing.signal }),
      defaultPolicy: 'deny',
      downPolicy: 'extend-cache',
    },
    access: { rights, refusals, nodeName: 'n1', tokens: { ...acl.tokens, set: () => Promise.resolve(false) } },
  }
}
