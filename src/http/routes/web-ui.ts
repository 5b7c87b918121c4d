import type { HeaderList } from '../header-list.js'
import { acceptsGzip } from '../response/prepared-body.js'
import { empty, type ApiResponse } from '../response/api-response.js'
import type { Deps } from '../deps.js'
import type { ApiRequest, Handler, Route } from '../route.js'

/** Serves the web UI under `ui_config.content_path`, if it is enabled. */
export function webUiRoutes(deps: Deps): readonly Route[] {
  const { page } = deps
  if (page === undefined) return []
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
      ...readable(request => file(page, contentPath, request)),
    },
  ]
}

/** Returns public GET and HEAD operations. Monitors use HEAD to check that the UI is up. */
function readable(answer: Handler): Pick<Route, 'GET' | 'HEAD'> {
  const operation = { summary: 'Show the web UI', needs: 'nothing', shows: 'nothing secret', answer } as const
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

async function file(page: NonNullable<Deps['page']>, contentPath: string, request: ApiRequest): Promise<ApiResponse> {
  const { rest, header } = request
  const found = await page.file(rest === '' ? 'index.html' : rest)
  // Redirect links to Consul's UI, such as /ui/dc1/services/web, to the equivalent page.
  if (found === undefined)
    return /\.[a-z0-9]+$/i.test(rest) ? empty(404) : empty(302, ['Location', `${contentPath}#/${toUiRoute(rest)}`])
  const packed = found.gzip !== undefined && acceptsGzip(header('accept-encoding'))
  return {
    kind: 'bytes',
    status: 200,
    type: found.type,
    bytes: packed ? found.gzip : found.bytes,
    headers: [
      ...(page.isForeign ? [] : securityHeaders),
      ...['Cache-Control', found.isHashed ? forever : 'no-cache'],
      ...(packed ? ['Content-Encoding', 'gzip'] : []),
    ],
  }
}

/** Converts a Consul UI path, which starts with the datacenter: `dc1/services/web` becomes `services/web?dc=dc1`. */
function toUiRoute(rest: string): string {
  const [datacenter = '', ...place] = rest.split('/').map(encodeURIComponent)
  return ['services', 'nodes', 'kv', 'intentions', 'acls'].includes(place[0] ?? '')
    ? `${place.join('/')}?dc=${datacenter}`
    : [datacenter, ...place].join('/')
}
