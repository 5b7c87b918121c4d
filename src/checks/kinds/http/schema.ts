import { isNonEmpty } from '../../../lib/data/non-empty.js'
import { readHttpUrl } from '../../../lib/http/http-url.js'
import { urlHint } from '../../../lib/http/url-hint.js'
import type { KindOf, PollTiming, Tls } from '../../schema/kind.js'
import { pollTiming, timingValidators, tlsValidators, tlsOptions } from '../../schema/options.js'
import { anything, boolean, list, map, optional, string } from '../../../lib/json/decoders.js'
import { expectationsOf, expectKey, type Expectations } from './expect-schema.js'

export interface HttpOptions extends PollTiming, Tls {
  readonly type: 'http'
  readonly url: string
  readonly method: string
  readonly header: Readonly<Record<string, readonly string[]>>
  readonly body: string
  readonly disableRedirects: boolean
  readonly expect?: Expectations
}

const noHeader: Readonly<Record<string, never>> = Object.freeze({})

export const http: KindOf<HttpOptions> = {
  name: 'http',
  targets: ['http'],
  example: {
    http: 'https://shop.example.com/health',
    interval: '10s',
    timeout: '2s',
    failures_before_critical: 3,
    expect: { status: ['2xx'] },
  },
  keys: {
    http: {
      value: 'text',
      description:
        'HTTP check: the URL. In a service, a path such as `/health` uses its address and port. 2xx passes, 429 warns, others are critical.',
      api: ['HTTP'],
    },
    header: { value: 'textsMap', description: 'Headers of the HTTP check.', default: {}, api: ['Header'] },
    method: { value: 'text', description: 'Method of the HTTP check.', default: 'GET', api: ['Method'] },
    body: { value: 'text', description: 'Body of the HTTP check.', default: '', api: ['Body'] },
    disable_redirects: {
      value: 'flag',
      description: 'Use a redirect response as the result instead of following it.',
      default: false,
      api: ['DisableRedirects'],
    },
    expect: expectKey,
  },
  polled: true,
  validate({ http: url = '' }, diagnostics) {
    if (readHttpUrl(url) !== undefined) return
    diagnostics.error(['http'], 'bad-url', `"${url}" is not an http or https URL`, urlHint(url))
  },
  options: written => ({
    type: 'http',
    url: written.http ?? '',
    method: isNonEmpty(written.method) ? written.method : 'GET',
    header: written.header ?? noHeader,
    body: written.body ?? '',
    disableRedirects: written.disable_redirects ?? false,
    ...(written.expect !== undefined && { expect: expectationsOf(written.expect) }),
    ...pollTiming(written),
    ...tlsOptions(written),
  }),
  storedOptions: {
    url: string,
    method: string,
    header: map(list(string)),
    body: string,
    disableRedirects: boolean,
    expect: optional(map(anything)),
    ...timingValidators,
    ...tlsValidators,
  },
}
