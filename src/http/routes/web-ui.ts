import type { HeaderList } from '../header-list.js'
import { acceptsGzip } from '../response/prepared-body.js'
import { empty, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import type { ApiRequest, RouteHandler, Route } from '../route.js'

/** Serves the web UI under `ui_config.content_path`, if it is enabled. */
export function webUiRoutes(deps: RouteDeps): readonly Route[] {
  const { webUi } = deps
  if (webUi === undefined) return []
  const { contentPath } = deps.settings().ui
  return [
    {
      path: contentPath.slice(0, -1),
      accepts: 'local',
      whileNotReady: true,
      ...readable(() => empty(301, ['Location', contentPath])),
    },
    {
      path: `${contentPath}*`,
      accepts: 'local',
      whileNotReady: true,
      ...readable(request => file(webUi, contentPath, request)),
    },
  ]
}

/** Returns public GET and HEAD operations. Monitors use HEAD to check that the UI is up. */
function readable(handler: RouteHandler): Pick<Route, 'GET' | 'HEAD'> {
  const operation = { summary: 'Show the web UI', requires: 'nothing', filtersBy: 'nothing', handler } as const
  return { GET: operation, HEAD: operation }
}

/**
 * The Content Security Policy: the UI may load only its own files, connect only to its own origin, and may not be
 * framed.
 */
const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "manifest-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

const securityHeaders: HeaderList = [
  ...['Content-Security-Policy', policy],
  ...['X-Content-Type-Options', 'nosniff'],
  ...['Referrer-Policy', 'no-referrer'],
]

const forever = 'public, max-age=31536000, immutable'

async function file(
  webUi: NonNullable<RouteDeps['webUi']>,
  contentPath: string,
  request: ApiRequest,
): Promise<ApiResponse> {
  const { rest, header } = request
  const found = await webUi.file(rest === '' ? 'index.html' : rest)
  // Redirect links to Consul's UI, such as /ui/dc1/services/web, to the equivalent page.
  if (found === undefined)
    return /\.[a-z0-9]+$/i.test(rest) ? empty(404) : empty(302, ['Location', `${contentPath}#/${toUiRoute(rest)}`])
  const useGzip = found.gzip !== undefined && acceptsGzip(header('accept-encoding'))
  return {
    kind: 'bytes',
    status: 200,
    type: found.type,
    bytes: useGzip ? found.gzip : found.bytes,
    headers: [
      ...(webUi.isCustom ? [] : securityHeaders),
      ...['Cache-Control', found.isHashed ? forever : 'no-cache'],
      ...(useGzip ? ['Content-Encoding', 'gzip'] : []),
    ],
  }
}

/** Converts a Consul UI path, which starts with the datacenter: `dc1/services/web` becomes `services/web?dc=dc1`. */
function toUiRoute(rest: string): string {
  const [datacenter = '', ...segments] = rest.split('/').map(encodeURIComponent)
  return ['services', 'nodes', 'kv', 'intentions', 'acls'].includes(segments[0] ?? '')
    ? `${segments.join('/')}?dc=${datacenter}`
    : [datacenter, ...segments].join('/')
}
