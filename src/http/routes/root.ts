import { empty, text } from '../answer/answer.js'
import type { Deps } from '../deps.js'
import type { Operation, Route } from '../route.js'

/**
 * `/`: the way to the web page; without one the words by which tools know what answers here. As at Consul it is the one
 * place beside the page where monitors may ask with HEAD.
 */
export function rootRoutes({ page, settings }: Deps): readonly Route[] {
  const operation: Operation = {
    summary: 'Redirect to the web UI',
    needs: 'nothing',
    shows: 'nothing secret',
    answer: () => (page === undefined ? text('Consul Agent') : empty(301, ['Location', settings().ui.contentPath])),
  }
  return [{ path: '/', reach: 'local', whileNotReady: true, GET: operation, HEAD: operation }]
}
