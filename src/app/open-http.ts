import { lookup, type DnsServer } from '../dns/index.js'
import { createHttpServer, type HttpServer, type HttpServerOptions } from '../http/index.js'
import type { EnrollingRole } from './roles/enrolling-role.js'
import type { RoleDeps } from './roles/role.js'
import { openWebUi } from './web-ui-files.js'

type ComponentName =
  | 'agent'
  | 'membership'
  | 'acl'
  | 'access'
  | 'init'
  | 'certificates'
  | 'templates'
  | 'logs'
  | 'stopAgent'
  | 'internalEvents'

interface HttpComponents extends Pick<HttpServerOptions, ComponentName> {
  readonly dns: DnsServer
}

/** Creates the HTTP server, with the features that the role provides. It does not listen yet. */
export function openHttp(deps: RoleDeps, role: EnrollingRole, components: HttpComponents): HttpServer {
  const { settings, rpc, clock, random, metrics, problems } = deps
  const { dns } = components
  return createHttpServer({
    settings,
    metrics,
    clock,
    random,
    problems,
    webUi: openWebUi(settings),
    clusterPort: rpc.server.ports.lan,

    catalog: role.catalog,
    alwaysCurrent: role.alwaysCurrent,
    forward: role.forward,
    readiness: role.readiness,
    ...(role.lastContact && { lastContact: role.lastContact }),
    coordinates: role.coordinates,
    datacenters: role.datacenters,
    keyrings: role.keyrings,
    eventFeed: role.eventFeed,
    declarations: role.declarations,
    externalChecks: role.externalChecks,
    enroll: role.enroll,
    joinTokens: role.joinTokens,
    changeLog: role.changeLog,
    fleet: role.fleet,

    agent: components.agent,
    membership: components.membership,
    acl: components.acl,
    access: components.access,
    init: components.init,
    certificates: components.certificates,
    templates: components.templates,
    logs: components.logs,
    stopAgent: components.stopAgent,
    internalEvents: components.internalEvents,

    lookupDns: settings.ports.dns < 0 ? undefined : (name, type) => lookup(dns, name, type),
    dnsQueries: () => dns.totalQueries,
    traceDns: name => dns.trace(name),
    destinationsOf: (name, reads) => dns.destinationsOf(name, reads),
  })
}
