import { empty, text } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import type { Operation, Route } from '../route.js'

/**
 * `/` redirects to the web UI, or without one returns the string by which tools recognize Consul. As in Consul, it also
 * accepts HEAD, for monitors.
 */
export function rootRoutes({ webUi, settings }: RouteDeps): readonly Route[] {
  const operation: Operation = {
    summary: 'Redirect to the web UI',
    requires: 'nothing',
    filtersBy: 'nothing',
    handler: () => (webUi === undefined ? text('Consul Agent') : empty(301, ['Location', settings().ui.contentPath])),
  }
  return [{ path: '/', accepts: 'local', whileNotReady: true, GET: operation, HEAD: operation }]
}
