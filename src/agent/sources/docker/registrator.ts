// The SERVICE_* labels and variables of registrator, translated to service definitions.
import { serviceValueFromText } from '../../../config/index.js'
import type { Fields } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import type { Container } from './container.js'
import { splitTags } from './labels.js'

export interface InnerPort {
  readonly port: number
  readonly protocol: string
}

/** A service before validation. Its port and check targets are those inside the container. */
export interface Draft {
  readonly value: Fields
  readonly protocol?: string
}

/** One `SERVICE_[PORT_[PROTOCOL_]]KEY`. */
interface Setting {
  readonly port: number | undefined
  readonly protocol: string | undefined
  /** In lower case. */
  readonly key: string
  readonly value: string
}

type Values = Readonly<Record<string, string | undefined>>

/** The keys that opt a port in. */
const declaring = /^(?:name|id|tags|check_\w+)$/
const otherKnown = /^(?:ignore|enable_tag_override)$/

/** The last part of an image's path, without its tag or digest: `registry/team/shop:2` is `shop`. */
export const imageName = (image: string): string => image.replace(/^.*\//, '').replace(/[:@].*/, '')

/**
 * Returns a service for each port that has opted in, or with `all` for each candidate.
 * @param candidates the ports to consider, besides those that a setting names
 */
export function registratorServices(
  container: Container,
  candidates: readonly InnerPort[],
  { all, node }: { readonly all: boolean; readonly node: string },
): readonly Draft[] {
  // Applications have variables such as SERVICE_TOKEN, which must not reach the catalog as metadata.
  const variables = settingsIn(container.variables).filter(({ key }) => declaring.test(key) || otherKnown.test(key))
  const settings = [...variables, ...settingsIn(container.labels)]
  const ports = [...candidates]
  for (const { port, protocol, key } of settings)
    if (key === 'name' && port !== undefined && !ports.some(one => one.port === port))
      ports.push({ port, protocol: protocol ?? 'tcp' })
  const general = valuesOf(settings.filter(({ port }) => port === undefined))
  return (ports.length > 0 ? ports : [{ port: 0, protocol: 'tcp' }]).flatMap(({ port, protocol }) => {
    const own = valuesOf(settings.filter(one => one.port === port && (one.protocol ?? protocol) === protocol))
    const values = { ...general, ...own }
    const isWanted = (all && port > 0) || Object.keys(values).some(key => declaring.test(key))
    if (!isWanted || values.ignore !== undefined) return []
    const portPart = `${port === 0 ? '' : `:${port}`}${protocol === 'tcp' ? '' : `:${protocol}`}`
    const isGroup = ports.length > 1
    const sharedId = general.id === undefined ? undefined : general.id + (isGroup ? portPart : '')
    const value = {
      name: own.name ?? `${general.name ?? imageName(container.image)}${isGroup ? `-${port}` : ''}`,
      id: own.id ?? sharedId ?? `${node}:${container.name}${portPart}`,
      port,
      tags: [...splitTags(values.tags ?? ''), ...(protocol === 'udp' ? ['udp'] : [])],
      meta: Object.fromEntries(Object.entries(values).filter(([key]) => !declaring.test(key) && !otherKnown.test(key))),
      enable_tag_override: serviceValueFromText(['enable_tag_override'], values.enable_tag_override ?? 'false'),
      check: checkOf(values),
    }
    return [{ value, protocol }]
  })
}

const settingsIn = (pairs: Readonly<Record<string, string>>): readonly Setting[] =>
  Object.entries(pairs).flatMap(([name, value]) => {
    if (!name.startsWith('SERVICE_')) return []
    const [, port, protocol, key] = /^service_(?:(\d{1,5})_(?:(tcp|udp)_)?)?(.+)$/.exec(name.toLowerCase()) ?? []
    return key === undefined ? [] : [{ port: port === undefined ? undefined : Number(port), protocol, key, value }]
  })

const valuesOf = (settings: readonly Setting[]): Values =>
  Object.fromEntries(settings.map(({ key, value }) => [key, value]))

function checkOf(values: Values): Fields | undefined {
  const target = targetOf(values)
  if (target === undefined) return undefined
  return {
    ...target,
    interval: target.ttl === undefined ? values.check_interval : undefined,
    timeout: values.check_timeout,
    status: values.check_initial_status,
    tls_skip_verify: values.check_tls_skip_verify !== undefined || undefined,
    deregister_critical_service_after: values.check_deregister_after,
  }
}

/** The first kind that is set wins, in registrator's order. */
function targetOf(values: Values): Fields | undefined {
  const { check_http: http, check_https: https, check_script: script, check_ttl: ttl } = values
  const url = (scheme: string, path: string): string => `${scheme}://${path.replace(/^\/?/, '/')}`
  if (http !== undefined) return { http: url('http', http), method: values.check_http_method }
  if (https !== undefined) return { http: url('https', https), method: values.check_https_method }
  if (values.check_cmd !== undefined)
    throw new MusterError('bad-label', 'SERVICE_CHECK_CMD is not supported', { hint: 'use a HEALTHCHECK' })
  if (script !== undefined) return { args: ['/bin/sh', '-c', script] }
  if (ttl !== undefined) return { ttl }
  if (values.check_tcp !== undefined) return { tcp: 'true' }
  if (values.check_grpc !== undefined) return { grpc: 'true', grpc_use_tls: values.check_grpc_use_tls !== undefined }
  return undefined
}
