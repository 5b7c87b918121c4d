import { count } from './count.js'

const examples = (names: readonly string[]): string => names.slice(0, 3).join(', ') + (names.length > 3 ? ', ...' : '')

/** The strings for the overview, the reports of agents and the members. */
export const clusterTexts = {
  overview: {
    /** By problem code. Other problems have their subject as the title. */
    problemTitles: {
      'source-unreachable': endpoint => `The container engine at ${endpoint} is unreachable`,
      'config-overridden': entry => `The ${entry} is overridden`,
      'restart-required': key => `${key} requires a restart`,
      'template-failed': destination => `The template for ${destination} fails`,
      'template-waiting': destination => `The template for ${destination} is waiting`,
      'no-leader': () => 'The servers have no leader',
      'no-servers': () => 'This agent is not in contact with a server',
      'query-failover-failed': datacenter => `A prepared query could not fail over to ${datacenter}`,
      'views-stale': datacenter => `The cached data of ${datacenter} is old`,
      'etcd-unreachable': endpoint => `etcd at ${endpoint} is unreachable`,
      'declared-conflict': section => `The servers' files differ in ${section}`,
      'declared-rejected': origin => `A declaration in ${origin} is not applied`,
      'declared-unreadable': origin => `The files for a declaration in ${origin} cannot be read`,
      'declared-unusable': origin => `A query in ${origin} fails`,
      'declared-failover': origin => `A query in ${origin} cannot fail over`,
      'declared-host-name': origin => `A host name in ${origin} is not resolved`,
      'dns-serving-critical': service => `DNS answers for ${service} with failing instances`,
      'acl-replication-failing': primary => `ACL replication from ${primary} fails`,
    } as Readonly<Record<string, (subject: string) => string>>,
    title: 'Overview',
    problems: 'Needs attention',
    fine: 'Nothing needs attention',
    fineDetail: 'All checks are passing, all files are applied and all members are alive.',
    fineToken: 'Everything that your token can read is healthy.',
    more: (number: number) => `Show ${number} more`,
    noLeader: 'The servers have no leader',
    noLeaderHint: 'Writes fail until a majority of the servers is available. See the members below',
    agents: (nodes: readonly string[]) =>
      nodes.length === 1 ? nodes.join() : `${count(nodes.length, 'agent')} (${examples(nodes)})`,
    failed: (nodes: readonly string[]) =>
      nodes.length === 1
        ? `Node ${nodes.join()} has failed`
        : `${count(nodes.length, 'node')} have failed (${examples(nodes)})`,
    failedHint: 'The agent is not responding, so its services are excluded from query results',
    silent: (agents: number) => ` ${agents === 1 ? 'is' : 'are'} not in contact with a server`,
    silentHint: 'Services stay listed for up to ten minutes, and the results of their checks may be outdated.',
    unhealthyServer: 'A server is not healthy',
    reportedBy: (agents: string) => `on ${agents}, where "muster doctor" shows the cause`,
    noFleet: 'The status of the other agents is unknown',
    counts: 'In the catalog',
    services: ['service', 'services'],
    instances: ['instance', 'instances'],
    nodes: ['node', 'nodes'],
    checks: ['check', 'checks'],
    files: ['file', 'files'],
    members: 'Members',
    term: (term: number, index: number) => `Raft is at term ${term}, index ${index}.`,
  },
  agentReport: {
    title: 'Agent',
    revision: 'Revision',
    inDirectory: (directory: string) => `in ${directory}`,
    problems: 'Problems',
    problemCount: (number: number) => `${count(number, 'problem')} on its node`,
    none: 'none reported',
    noneReadable: 'none that your token may read',
    /** The server's message is either a status, such as `failed`, or starts with `unknown, because`. */
    unknown: (message: string) => (message.startsWith('unknown') ? message : `unknown (agent status: ${message})`),
    truncated: 'unknown, because there are too many to list',
    unavailable: (error: string) => `unknown (${error})`,
    command: (node: string) => `For the cause, run this on ${node}:`,
  },
  members: {
    table: 'Table of members',
    name: 'Name',
    address: 'Address',
    status: 'Status',
    role: 'Role',
    version: 'Version',
    roundTrip: 'Round trip',
    roundTripHint: 'from this agent',
    statuses: { 1: 'alive', 2: 'leaving', 3: 'left', 4: 'failed' } as Readonly<Record<number, string>>,
    absences: { silent: 'no contact', restarting: 'restarting' },
    absenceHint: 'The results of its checks may be outdated.',
    leader: 'leader',
    server: 'server',
    client: 'client',
    thisAgent: 'this agent',
  },
} as const
