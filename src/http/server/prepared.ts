import type { Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { Callers } from '../access/caller.js'
import { isCallerSpecific } from '../response/api-response.js'
import { commonHeaders } from '../response/common-headers.js'
import { minGzipBytes } from '../response/prepared-body.js'
import type { HeaderList } from '../header-list.js'
import type { CacheResponse } from '../reads/reads.js'
import type { ResponseCache } from '../reads/response-cache.js'
import { Guards } from '../middleware/guards.js'
import { preparedHeaders } from './send.js'
import { consulVersions, type ConsulVersion } from '../../consul-version.js'

/** State derived from the settings; rebuilt when they change. */
export interface Prepared {
  readonly settings: Settings
  readonly guards: Guards
  readonly common: HeaderList
}

/** Builds the derived state and logs configured headers that cannot be sent. */
export function prepare(settings: Settings, log: Logger): Prepared {
  const { headers, rejected } = commonHeaders(settings)
  for (const name of rejected) log.warn('a configured response header cannot be sent', { header: name })
  return { settings, guards: new Guards(settings), common: headers }
}

/** Separates the cached responses for agents with another `consul_version`. */
export const versionPrefix = (consul: ConsulVersion, settings: Settings): string =>
  consul === consulVersions[settings.consulVersion] ? '' : `${consul.reported} `

/** Caches responses by request target and, where it matters, by caller. */
export const responseCacher =
  (cache: ResponseCache, callers: Callers, prepared: () => Prepared): CacheResponse =>
  (request, key, body, headers) => {
    const { settings, common } = prepared()
    // A token in the query string must be checked on every request, and key list permissions may have to be.
    if (
      callers.enforced
      && (settings.acl.enableKeyListPolicy || request.query.has('token') || isCallerSpecific(headers))
    )
      return
    const all = [...common, ...(body.built.headers ?? []), ...headers]
    const worthwhile = body.built.bytes.length >= minGzipBytes && body.built.type !== ''
    cache.cacheResponse(
      versionPrefix(request.consul, settings) + callers.cacheKeyOf(request.caller) + request.url,
      key,
      {
        body,
        accepts: request.accepts,
        plain: preparedHeaders(body, all),
        gzip: !worthwhile ? 'small' : body.gzipped === undefined ? undefined : preparedHeaders(body, all, body.gzipped),
      },
    )
  }
