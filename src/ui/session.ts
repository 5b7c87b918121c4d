import { signal } from '@preact/signals'

const name = 'muster-token'

/** The token for requests; '' for none. Stored per tab. */
export const token = signal(sessionStorage.getItem(name) ?? '')

/** Logs in with a token, or out with ''. */
export function logInWith(secret: string): void {
  if (secret === '') sessionStorage.removeItem(name)
  else sessionStorage.setItem(name, secret)
  token.value = secret
}

/** Returns the auth headers for the given token, or for the current one. */
export const credentials = (secret = token.peek()): Record<string, string> =>
  secret === '' ? {} : { 'X-Consul-Token': secret }
