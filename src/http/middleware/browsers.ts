import { isIP } from 'node:net'
import { MusterError } from '../../lib/errors.js'
import type { Settings } from '../../config/index.js'

type HeaderGetter = (name: string) => string | undefined

const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS'])

/** Headers that only browsers send. Excludes `Sec-Fetch-Mode`, which Node.js `fetch` also sends. */
const browserOnlyHeaders = ['origin', 'sec-fetch-site', 'sec-fetch-dest'] as const

/**
 * Stops web pages from abusing a browser that can reach the API, through cross-origin writes or through DNS rebinding.
 * Requests from other clients always pass. Rebuilt whenever the settings change.
 */
export class BrowserRules {
  readonly #zones: readonly string[]
  readonly #hosts: readonly string[]
  /** The origin allowed by CORS; '' for none, `*` for any. */
  readonly #corsOrigin: string

  constructor({ domain, altDomain, http: { allowedHosts, responseHeaders } }: Settings) {
    this.#zones = [domain, altDomain].filter(zone => zone !== '')
    this.#hosts = allowedHosts
    const cors = Object.entries(responseHeaders).find(([name]) => name.toLowerCase() === 'access-control-allow-origin')
    this.#corsOrigin = cors?.[1].trim() ?? ''
  }

  /** @throws MusterError 403 */
  check(method: string, header: HeaderGetter): void {
    if (!isBrowser(header)) return
    const origin = header('origin')
    if (origin !== undefined && (this.#corsOrigin === '*' || this.#corsOrigin === origin)) return
    const host = header('host') ?? ''
    if (!this.#isAllowedHost(nameOf(host))) {
      throw new MusterError('HTTP_FOREIGN_HOST', `web browsers may not access this agent as "${nameOf(host)}"`, {
        status: 403,
        hint: 'add the name to http_config.allowed_hosts, or use the IP address of the agent',
      })
    }
    if (!safeMethods.has(method) && isCrossOrigin(header('sec-fetch-site'), origin, host)) {
      throw new MusterError('HTTP_FOREIGN_ORIGIN', 'a web page of another origin may not change anything here', {
        status: 403,
        hint: 'allow its origin with "Access-Control-Allow-Origin" in http_config.response_headers',
      })
    }
  }

  /** Whether a host name is safe from DNS rebinding or explicitly allowed. */
  #isAllowedHost(name: string): boolean {
    return (
      isIP(name) !== 0
      || !name.includes('.')
      || name.endsWith('.localhost')
      || this.#zones.some(zone => name === zone || name.endsWith(`.${zone}`))
      || this.#hosts.some(host => (host.startsWith('.') ? name.endsWith(host) : name === host))
    )
  }
}

/**
 * Whether a header suggests a browser, so that the full check is needed. Runs for every header of every request, so it
 * tests the length and first letter first.
 */
export function hintsAtBrowser(name: string, value: string | undefined): boolean {
  switch (name.length) {
    case 6:
      return startsWith(name, 'o') && name.toLowerCase() === 'origin'
    case 14:
      return startsWith(name, 's') && /^sec-fetch-(?:site|dest)$/i.test(name)
    case 15:
      return value !== '*' && name.toLowerCase() === 'accept-language'
    default:
      return false
  }
}

const startsWith = (name: string, letter: string): boolean => (name.charCodeAt(0) | 0x20) === letter.charCodeAt(0)

/**
 * Browsers send no origin headers for reads over plain HTTP. Those are recognized by Accept-Language, which a page
 * cannot suppress.
 */
const isBrowser = (header: HeaderGetter): boolean =>
  browserOnlyHeaders.some(name => header(name) !== undefined)
  || ((header('accept-language') ?? '*') !== '*' && header('user-agent')?.startsWith('Mozilla/') === true)

/** Whether the request is cross-origin, according to `Sec-Fetch-Site` or else the `Origin` header. */
function isCrossOrigin(site: string | undefined, origin: string | undefined, host: string): boolean {
  if (site !== undefined) return site !== 'same-origin' && site !== 'none'
  return origin !== undefined && (!URL.canParse(origin) || new URL(origin).host !== host.toLowerCase())
}

/** Returns the name or address in a Host header, without the port, brackets or trailing dot. */
const nameOf = (host: string): string =>
  host
    .toLowerCase()
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '')
