import type { AuthMethod, BindingRule } from '../../../src/catalog/index.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { providerFetch, Logins } from '../../../src/acl/auth/index.js'
import { FakeClock } from '../../support/fake-clock.js'

/** The start time of the fake clock, in Unix seconds. */
export const now = 1_000_000

/** An auth method named `m`. */
export const method = (config: Readonly<Record<string, unknown>>, type: AuthMethod['type'] = 'jwt'): AuthMethod => ({
  name: 'm',
  type,
  displayName: '',
  description: '',
  maxTokenTtl: milliseconds(0),
  tokenLocality: '',
  config,
  instance: 'i',
  created: 1 as AuthMethod['created'],
  modified: 1 as AuthMethod['modified'],
})

/** A binding rule of that method. By default it binds every login to the service `web`. */
export const rule = (overrides: Partial<BindingRule> = {}): BindingRule => ({
  id: 'r',
  authMethod: 'm',
  selector: '',
  bindType: 'service',
  bindName: 'web',
  description: '',
  created: 1 as BindingRule['created'],
  modified: 1 as BindingRule['modified'],
  ...overrides,
})

/** Logins with one auth method and some rules, over real sockets. */
export function loginsWith(
  { signal }: AbortController,
  config: AuthMethod,
  rules: readonly BindingRule[] = [rule()],
): { readonly logins: Logins; readonly clock: FakeClock } {
  const clock = new FakeClock()
  const catalog = {
    authMethods: { get: (name: string) => (name === 'm' ? config : undefined) },
    bindingRules: { all: () => rules },
  }
  return { logins: new Logins({ catalog, datacenter: 'dc1', providerFetch, clock, closing: signal }), clock }
}
