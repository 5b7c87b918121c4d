import { lookup, type DnsServer } from '../dns/index.js'
import { HttpServer, type HttpServerOptions } from '../http/index.js'
import type { EnrollingRole } from './roles/enrolling-role.js'
import { type RoleDeps, hasOwnCatalog } from './roles/role.js'
import { openWebUi } from './web-ui-files.js'
import type { Agent } from '../agent/index.js'
import type { ServerCode } from './open-role-deps.js'
import { openHttpAcl } from './open-http-acl.js'

interface HttpComponents extends Pick<HttpServerOptions, 'membership' | 'templates' | 'internalEvents'> {
  readonly agent: Agent
  readonly dns: DnsServer
  readonly server: ServerCode | undefined
}

/** Creates the HTTP server, with the features that the role provides. It does not listen yet. */
export function openHttp(deps: RoleDeps, role: EnrollingRole, components: HttpComponents): HttpServer {
  const { config, settings, rpc, restart, logs, clock, random, log, metrics, problems } = deps
  const { agent, membership, dns, templates, internalEvents, server } = components
  const { acl, access } = openHttpAcl(role, deps)
  const init =
    server
    && new server.ClusterInit({
      config,
      agent,
      membership,
      identity: deps.identities.agent,
      rpcServer: rpc.server,
      localCredential: access?.localCredential,
      restart,
      clock,
      log,
    })
  return new HttpServer({
    settings,
    logs,
    metrics,
    clock,
    random,
    problems,
    webUi: openWebUi(settings),
    clusterPort: rpc.server.ports.lan,
    certificates: deps.certificates.https,
    stopAgent: deps.stopOnCommand,

    catalog: role.catalog,
    // Only in a cluster can a server's own copy lack a write that another server has acknowledged.
    alwaysCurrent: role.kind !== 'cluster-server',
    forward: role.forward,
    readiness: role.readiness,
    coordinates: role.coordinates,
    enroll: role.enroll,
    ...(hasOwnCatalog(role) ? { lastContact: role.lastContact } : { eventFeed: role.eventFeed }),
    ...(role.kind !== 'client' && {
      datacenters: role.datacenters,
      keyrings: role.keyrings,
      declarations: role.declarations,
      externalChecks: role.externalChecks,
      joinTokens: role.joinTokens,
      changeLog: role.changeLog,
      fleet: role.fleet,
    }),

    agent,
    membership,
    acl,
    access,
    init,
    templates,
    internalEvents,

    lookupDns: settings.ports.dns < 0 ? undefined : (name, type) => lookup(dns, name, type),
    dnsQueries: () => dns.totalQueries,
    traceDns: name => dns.trace(name),
    destinationsOf: (name, reads) => dns.destinationsOf(name, reads),
  })
}
