import type { ServedRequest } from '../../lib/http/messages.js'

/** The names of all headers between agents start with `muster-`. Those for clients start with `x-muster-`. */
const isAgentHeader = (name: string): boolean => name.slice(0, 7).toLowerCase() === 'muster-'

/** Removes the headers that only agents may set from a request that arrived on a public port. */
export function dropAgentHeaders(request: ServedRequest): void {
  const { rawHeaders } = request
  if (!rawHeaders.some((name, at) => at % 2 === 0 && isAgentHeader(name))) return
  request.headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !isAgentHeader(name)))
  request.rawHeaders = rawHeaders.filter((_, at) => !isAgentHeader(rawHeaders[at - (at % 2)] ?? ''))
}
