import { isIP } from 'node:net'
import { MusterError } from '../../common/errors.js'
import type { Settings } from '../../config/index.js'

type Header = (name: string) => string | undefined

/** Methods that change nothing. */
const reading: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS'])

/** What browsers alone say, in lower case. `Sec-Fetch-Mode` is not among it, since `fetch` of Node.js sends it too. */
const signs = ['origin', 'sec-fetch-site', 'sec-fetch-dest'] as const

/**
 * Keeps web pages from using the browser of somebody who reaches the API: to change something from a page of another
 * origin, and to read or change anything from a page that has given its own name the address of the agent (DNS
 * rebinding). Programs are no browsers, and are let through. Prepared once per change of the settings.
 */
export class BrowserRules {
  readonly #zones: readonly string[]
  readonly #hosts: readonly string[]
  /** The origin that answers allow by CORS; '' for none, `*` for every one. */
  readonly #corsOrigin: string

  constructor({ domain, altDomain, http: { allowedHosts, responseHeaders } }: Settings) {
    this.#zones = [domain, altDomain].filter(zone => zone !== '')
    this.#hosts = allowedHosts
    const cors = Object.entries(responseHeaders).find(([name]) => name.toLowerCase() === 'access-control-allow-origin')
    this.#corsOrigin = cors?.[1].trim() ?? ''
  }

  /** @throws MusterError 403 */
  check(method: string, header: Header): void {
    if (!isBrowser(header)) return
    const origin = header('origin')
    if (origin !== undefined && (this.#corsOrigin === '*' || this.#corsOrigin === origin)) return
    const host = header('host') ?? ''
    if (!this.#mayBeAskedAs(nameOf(host))) {
      throw new MusterError('HTTP_FOREIGN_HOST', `web browsers may not access this agent as "${nameOf(host)}"`, {
        status: 403,
        hint: 'add the name to http_config.allowed_hosts, or use the IP address of the agent',
      })
    }
    if (!reading.has(method) && isForeign(header('sec-fetch-site'), origin, host)) {
      throw new MusterError('HTTP_FOREIGN_ORIGIN', 'a web page of another origin may not change anything here', {
        status: 403,
        hint: 'allow its origin with "Access-Control-Allow-Origin" in http_config.response_headers',
      })
    }
  }

  /** Whether nobody else can have made a name lead here. */
  #mayBeAskedAs(name: string): boolean {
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
 * Whether a header is one that makes a closer look worthwhile. Asked for each header of each request, so it looks at
 * lengths and first letters before it compares.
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
 * To a name that is asked without TLS browsers say nothing of origins when they only read. There it is the languages of
 * their user that give them away, which a page cannot keep them from sending.
 */
const isBrowser = (header: Header): boolean =>
  signs.some(name => header(name) !== undefined)
  || ((header('accept-language') ?? '*') !== '*' && header('user-agent')?.startsWith('Mozilla/') === true)

/** Whether the page that asks is of another origin: as the browser judges, or by its origin where it does not say. */
function isForeign(site: string | undefined, origin: string | undefined, host: string): boolean {
  if (site !== undefined) return site !== 'same-origin' && site !== 'none'
  return origin !== undefined && (!URL.canParse(origin) || new URL(origin).host !== host.toLowerCase())
}

/** The name or address in a Host header, without port, brackets and the dot at its end. */
const nameOf = (host: string): string =>
  host
    .toLowerCase()
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '')
