// Reads the instances of a name through this agent's own API, so that ACLs, datacenters and caches apply as usual.
import type { InternalResponse } from '../../../cluster/rpc/index.js'
import { text } from '../../../lib/json/lenient.js'
import { fieldsOf, objectsOf } from '../../../lib/data/plain-data.js'
import { SizedCache } from '../../../lib/data/sized-cache.js'
import { MusterError } from '../../../lib/errors.js'
import { mapArrayItems } from '../../../lib/json/array-items.js'
import { tokenForHeader, tokenHeader } from '../../../model/acl/token-header.js'
import type { InstanceReads, InstanceData } from '../../../model/catalog/destinations.js'
import { nodeFields } from '../../../model/catalog/node-fields.js'
import { serviceFields } from '../../../model/catalog/service-fields.js'
import { leaderlessHeaders } from '../../../model/leader-headers.js'
import type { RouteDeps } from '../../deps.js'
import { required } from '../../reads/selection.js'
import { hintHeaders, json } from '../../response/api-response.js'
import type { ApiRequest, RouteHandler } from '../../route.js'

/** The last response for each service. Every process that watches a service gets the same one every few seconds. */
type Decoded = SizedCache<{ readonly body: string; readonly instances: Promise<readonly InstanceData[]> }>

const maxCached = { entries: 256, bytes: 32 * 1024 * 1024 }

export function destinationsHandler(deps: RouteDeps): RouteHandler {
  const decoded: Decoded = new SizedCache(maxCached)
  return async request => {
    const name = required(request.rest, 'Missing name')
    if (deps.destinationsOf === undefined)
      throw new MusterError('HTTP_DNS_OFF', 'this agent has no DNS server', { status: 404 })
    const reads = new OwnReads(deps, request, decoded)
    return json(await deps.destinationsOf(name, reads), 200, reads.headers)
  }
}

class OwnReads implements InstanceReads {
  /** For the response: those of the read that it is based on. */
  headers: readonly string[] = []
  readonly #deps: RouteDeps
  readonly #request: ApiRequest
  readonly #decoded: Decoded

  constructor(deps: RouteDeps, request: ApiRequest, decoded: Decoded) {
    this.#deps = deps
    this.#decoded = decoded
    this.#request = request
  }

  async ofService(service: string, dc: string): ReturnType<InstanceReads['ofService']> {
    const { query } = this.#request
    const parameters = { dc, index: query.first('index'), wait: query.first('wait') }
    const response = await this.#read(`health/service/${encodeURIComponent(service)}`, parameters)
    const { body } = response
    const key = `${dc} ${service}`
    const last = this.#decoded.get(key)
    const instances = last?.body === body ? last.instances : instancesIn(bodyOf(response))
    this.#decoded.set(key, { body, instances }, body.length)
    return this.#withHeaders(await instances, response)
  }

  async ofQuery(query: string, critical: string): ReturnType<InstanceReads['ofQuery']> {
    const response = await this.#read(`query/${encodeURIComponent(query)}/execute`, { critical })
    if (response.status === 404) return undefined
    const { Nodes, Critical, Datacenter, Ordered } = fieldsOf(JSON.parse(bodyOf(response)))
    // A prepared query cannot be watched.
    const instances = this.#withHeaders(objectsOf(Nodes).map(toInstance), { ...response, index: '' })
    const datacenter = text(Datacenter)
    return { instances, critical: objectsOf(Critical).map(toInstance), datacenter, isOrdered: Ordered === true }
  }

  async #read(path: string, parameters: Readonly<Record<string, string>>): Promise<InternalResponse> {
    const { caller, client, abortSignal, isClientWaiting } = this.#request
    const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== ''))
    const headers = [
      ...(caller.secret === '' ? [] : [tokenHeader, tokenForHeader(caller.secret)]),
      ...(client === undefined ? [] : ['x-forwarded-for', client]),
    ]
    const target = `/v1/${path}?stale&${query.toString()}`
    const gone = new AbortController()
    // If the agent stops, the read ends by itself, and still has a response.
    const abort = (): void => {
      if (!isClientWaiting()) gone.abort()
    }
    abortSignal().addEventListener('abort', abort)
    try {
      return await this.#deps.dispatch({ method: 'GET', target, headers }, gone.signal)
    } finally {
      abortSignal().removeEventListener('abort', abort)
    }
  }

  #withHeaders(
    instances: readonly InstanceData[],
    { index, leaderlessMs, isFiltered, hint }: InternalResponse,
  ): readonly InstanceData[] {
    this.headers = [
      ...(index === '' ? [] : ['X-Consul-Index', index]),
      ...leaderlessHeaders(leaderlessMs),
      // An empty result with this header means that ACLs are the cause, and not the health of the instances.
      ...(isFiltered === true && instances.length === 0 ? ['X-Consul-Results-Filtered-By-ACLs', 'true'] : []),
      ...hintHeaders(hint),
    ]
    return instances
  }
}

/** @throws MusterError with the status and the text of a failed read */
function bodyOf({ status, body, hint }: InternalResponse): string {
  if (status === 200) return body
  throw new MusterError('HTTP_READ_FAILED', body, { status, hint })
}

const instancesIn = (list: string): Promise<readonly InstanceData[]> =>
  mapArrayItems(Buffer.from(list), entry => toInstance(fieldsOf(JSON.parse(entry.toString()))))

const toInstance = ({ Node, Service, Checks }: Readonly<Record<string, unknown>>): InstanceData => ({
  node: nodeFields.fromApi(fieldsOf(Node)),
  service: serviceFields.fromApi(fieldsOf(Service)),
  checks: objectsOf(Checks).map(({ CheckID, Status }) => ({ id: text(CheckID), status: text(Status) })),
})
