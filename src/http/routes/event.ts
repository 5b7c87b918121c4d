import type { EventJson } from '../../model/api/data.js'
import { AclFilter } from '../../policy/index.js'
import { fireEvent, type EventData, type UserEvent } from '../../catalog/index.js'
import { EventLog, newEvent } from '../../cluster/index.js'
import { json, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import { readExactIndex, readWait } from '../reads/read-options.js'
import { aclFilterHeaders } from '../reads/acl-filter-headers.js'
import type { ApiRequest, Route } from '../route.js'

/** An event is at most 512 bytes. */
const bodyLimit = (): number => 16 * 1024

/** `/v1/event/*`: user events, which are sent to many agents at once. */
export const eventRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/event/fire/*',
    accepts: 'forwarded',
    PUT: {
      summary: 'Fire an event',
      parameters: {
        node: 'Only agents whose node name matches this regular expression.',
        service: 'Only agents with a service that matches this regular expression.',
        tag: 'Only agents whose service has a tag that matches this regular expression.',
      },
      body: 'The raw event payload.',
      requires: { resource: 'event', access: 'write', name: ({ rest }) => rest },
      filtersBy: 'nothing',
      handler: request => fire(deps, request),
    },
    bodyLimit,
  },
  {
    path: '/v1/event/list',
    accepts: 'local',
    GET: {
      summary: 'List the latest events',
      parameters: {
        name: 'Only events with this name.',
        index: 'Block until there is an event after the one with this `X-Consul-Index`.',
        wait: 'Maximum time to block.',
      },
      requires: 'nothing',
      filtersBy: ['event'],
      handler: request => list(deps, request),
    },
  },
]

async function fire({ catalog }: RouteDeps, { rest, query, body }: ApiRequest): Promise<ApiResponse> {
  const event = newEvent({
    name: rest,
    payload: body,
    nodeFilter: query.first('node'),
    serviceFilter: query.first('service'),
    tagFilter: query.first('tag'),
  })
  await catalog.execute(fireEvent(event))
  return json(eventJson(event, 0))
}

async function list({ events, settings, revocations }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { query } = request
  const name = query.first('name')
  const index = readExactIndex(query.first('index'))
  const { defaultQueryTime, maxQueryTime } = settings()
  const wait =
    query.first('wait') === '' ? maxQueryTime : readWait(query.first('wait'), { defaultQueryTime, maxQueryTime })
  const found =
    index === 0n ? events.list(name) : await revocations.during(request, ended => events.wait(name, index, wait, ended))
  const caller = index === 0n ? request.caller : await request.reauthorize()
  const aclFilter = AclFilter.of(caller, request.filtersBy)
  const visible = aclFilter.of(found, event => aclFilter.canRead('event', event.name))
  return json(
    visible.map((event: UserEvent) => eventJson(event, event.created)),
    200,
    [
      'X-Consul-Index',
      String(EventLog.index(found)),
      ...aclFilterHeaders(
        { leftOut: aclFilter.hasFiltered, isEmpty: visible.length === 0 },
        caller,
        request.filtersBy,
        [{ resource: 'event', name: name || undefined }],
      ),
    ],
  )
}

const eventJson = (
  { id, name, payload, nodeFilter, serviceFilter, tagFilter }: EventData,
  time: number,
): EventJson => ({
  ID: id,
  Name: name,
  Payload: payload === '' ? null : payload,
  NodeFilter: nodeFilter,
  ServiceFilter: serviceFilter,
  TagFilter: tagFilter,
  Version: 1,
  LTime: time,
})
