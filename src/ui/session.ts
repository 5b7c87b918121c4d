import { signal } from '@preact/signals'

/*
 * A tab can have several pages of the UI in its back/forward cache, and Chromium gives each its own copy of the session
 * storage. So a logout is also recorded in the local storage, by an ID that is no secret.
 */
const tokenItem = 'muster-token'
const loginItem = 'muster-login'
const logoutsItem = 'muster-logouts'
const maxLogouts = 100

const logouts = (): readonly string[] => localStorage.getItem(logoutsItem)?.split(' ') ?? []

/** The token for requests; '' for none. Stored per tab. */
export const token = signal('')

function restoreLogin(): void {
  const login = sessionStorage.getItem(loginItem)
  if (login !== null && logouts().includes(login)) forgetLogin()
  token.value = sessionStorage.getItem(tokenItem) ?? ''
}

function forgetLogin(): void {
  sessionStorage.removeItem(tokenItem)
  sessionStorage.removeItem(loginItem)
}

restoreLogin()
addEventListener('pageshow', restoreLogin)
addEventListener('storage', restoreLogin)
// A cached page must not show its data again before it knows that the login still exists.
addEventListener('pagehide', () => {
  token.value = ''
})

export function logInWith(secret: string): void {
  sessionStorage.setItem(tokenItem, secret)
  sessionStorage.setItem(loginItem, crypto.getRandomValues(new Uint32Array(2)).join('-'))
  token.value = secret
}

/** Discards the secret, in all pages that have this login. */
export function endLogin(): void {
  const login = sessionStorage.getItem(loginItem)
  forgetLogin()
  token.value = ''
  if (login !== null) localStorage.setItem(logoutsItem, [...logouts(), login].slice(-maxLogouts).join(' '))
}

/** Returns the auth headers for the given token, or for the current one. */
export const credentials = (secret = token.peek()): Record<string, string> =>
  secret === '' ? {} : { 'X-Consul-Token': secret }
