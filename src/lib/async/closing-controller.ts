import { setMaxListeners } from 'node:events'

/**
 * Returns an AbortController for shutting down a long-lived component. Its signal allows any number of listeners; by
 * default Node.js warns of a leak above ten.
 */
export function closingController(): AbortController {
  const controller = new AbortController()
  setMaxListeners(0, controller.signal)
  return controller
}
