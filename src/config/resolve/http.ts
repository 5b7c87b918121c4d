import { formatDuration, milliseconds, parseDuration, type Duration } from '../../lib/time/duration.js'
import { alternatives, quote } from '../read/key-diagnostic.js'
import { unusableValue } from '../read/unusable-value.js'
import { networks } from './cidr.js'
import type { SettingsReader } from './settings-reader.js'
import { type Mode, isSingleServer } from '../mode.js'

type ApiAddresses = Readonly<Record<'http' | 'https', readonly string[]>>

/** Used when `max_header_bytes` is 0. */
const defaultHeaderBytes = 1 << 20

export function resolveHttp(reader: SettingsReader) {
  reader.list('http_config.block_endpoints').forEach((path, i) => {
    if (!path.startsWith('/')) {
      const meant = /^(?:https?:\/\/[^/]+\/)?((?:v1|ui|debug|metrics)(?:\/[\w-]+){0,8}\/?)\*?$/.exec(path)?.[1]
      reader.report(`http_config.block_endpoints[${i}]`, {
        code: 'bad-value',
        message: `a blocked endpoint must start with "/", found ${quote(path)}`,
        hint: meant === undefined ? 'write the start of a path, such as "/v1/kv/"' : `write "/${meant}"`,
      })
    }
  })
  for (const [name, value] of Object.entries(reader.map('http_config.response_headers'))) {
    if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(name) || /[\0\r\n]/.test(value)) {
      reader.report(`http_config.response_headers.${name}`, {
        code: 'bad-header',
        message: `${quote(name)} with this value is not a header`,
      })
    }
  }
  return {
    blockEndpoints: reader.list('http_config.block_endpoints'),
    /** CIDRs; empty allows all. */
    allowWriteHttpFrom: networks(reader, 'http_config.allow_write_http_from'),
    responseHeaders: reader.map('http_config.response_headers'),
    /** Lowercase host names that browsers may use. A leading dot matches all subdomains. */
    allowedHosts: resolveHosts(reader),
    maxHeaderBytes:
      Math.min(reader.number('http_config.max_header_bytes'), Number.MAX_SAFE_INTEGER) || defaultHeaderBytes,
    /** For each of the timeouts, 0 means none. */
    readHeaderTimeout: reader.duration('http_config.read_header_timeout'),
    readTimeout: reader.duration('http_config.read_timeout'),
    writeTimeout: resolveWriteTimeout(reader),
    idleTimeout: reader.duration('http_config.idle_timeout'),
  }
}

function resolveWriteTimeout(reader: SettingsReader): Duration {
  const key = 'http_config.write_timeout'
  const timeout = reader.duration(key)
  // A blocking query waits up to a sixteenth longer than requested.
  const longestQuery = ((parseDuration(reader.text('max_query_time')) ?? 0) * 17) / 16
  if (timeout > 0 && timeout <= longestQuery) {
    reader.report(key, {
      severity: 'warning',
      code: 'bad-value',
      message: `a "write_timeout" of ${formatDuration(timeout)} cuts off blocking queries that wait longer`,
      hint: `raise it above ${formatDuration(milliseconds(longestQuery))}, or lower max_query_time`,
    })
  }
  return timeout
}

/** Requires bare host names, since users may mistakenly add a scheme or port. */
function resolveHosts(reader: SettingsReader): readonly string[] {
  return reader.list('http_config.allowed_hosts').map((host, i) => {
    const name = host.trim().toLowerCase().replace(/\.$/, '')
    if (!/^\.?[a-z0-9_-]+(\.[a-z0-9_-]+)*$/.test(name)) {
      reader.report(`http_config.allowed_hosts[${i}]`, {
        code: 'bad-value',
        message: `an allowed host must be a name such as "consul.example.com", found ${quote(host)}`,
        hint: 'leave out scheme, port and path; ".example.com" matches all subdomains of example.com',
      })
    }
    return name
  })
}

/**
 * Resolves the web UI settings. By default it is enabled only on a single server whose HTTP API is local, so that
 * someone trying muster finds it and nothing is exposed to others.
 */
export function resolveUi(reader: SettingsReader, mode: Mode, addresses: ApiAddresses) {
  const path = reader.text('ui_config.content_path')
  const contentPath = `/${path.replace(/^\/+|\/+$/g, '')}/`
  if (!/^(?:\/[A-Za-z0-9_-]+)+\/$/.test(contentPath) || contentPath.startsWith('/v1/')) {
    reader.report('ui_config.content_path', {
      code: 'bad-value',
      message: `"content_path" must be a path of letters, digits, "-" and "_" outside /v1/, found ${quote(path)}`,
      hint: 'write e.g. "/ui/"',
    })
  }
  const enabled = reader.written('ui_config.enabled')
  return {
    enabled: typeof enabled === 'boolean' ? enabled : isSingleServer(mode) && isPrivate(addresses),
    contentPath,
    dir: reader.text('ui_config.dir'),
  }
}

/** Whether the HTTP API is reachable only from this machine. */
const isPrivate = ({ http, https }: ApiAddresses): boolean =>
  [...http, ...https].every(address => address.startsWith('unix://') || address === '::1' || address.startsWith('127.'))

const limitModes = ['disabled', 'permissive', 'enforcing'] as const

export function resolveRequestLimits(reader: SettingsReader) {
  const key = (name: string): string => `limits.request_limits.${name}`
  const written = reader.text(key('mode'))
  const mode = limitModes.find(known => known === written)
  if (mode === undefined) {
    reader.report(key('mode'), {
      code: unusableValue,
      message: `${quote(written)} is not a mode of "request_limits"`,
      hint: `write ${alternatives(limitModes)}; to leave requests unlimited, write mode: "disabled"`,
    })
  }
  return {
    mode: mode ?? 'disabled',
    readRate: reader.number(key('read_rate')),
    writeRate: reader.number(key('write_rate')),
  }
}
