import { isDeclaredNode, type Instance, type MemberRecord } from '../catalog/index.js'
import { yieldIfDue } from '../lib/async/in-slices.js'
import { hasWildcard, matchesWildcard } from '../lib/text/wildcard.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import { type AgentGroup, unmetTexts } from '../model/fleet-status.js'
import { canSeeAgent, type FleetFacts } from './facts.js'

/** What a caller wants to know. An empty list selects everything. */
export interface StatusQuery {
  /** Names, or patterns with `*` and `?`. */
  readonly nodes: readonly string[]
  readonly services: readonly string[]
  /** The revision that the selected agents must run. */
  readonly revision?: string | undefined
  /** Also requires that nothing is pending, and that no selected instance is critical. */
  readonly isSettled: boolean
  /** With `isSettled`: a critical instance counts only if one of its checks is suspect. */
  readonly ignoresEarlierFailures?: boolean
}

export const wholeFleet: StatusQuery = { nodes: [], services: [], isSettled: false }

/** The part of the datacenter that a query selects. Names are compared case-insensitively. */
export interface Selection {
  readonly isNarrowed: boolean
  /** Whether the query names nodes, so that a service may have further instances on other nodes. */
  readonly namesNodes: boolean
  readonly hasNode: (name: string) => boolean
  readonly hasService: (name: string) => boolean
  /** Whether a selected node has an instance of the service. Cheaper than a look at its instances. */
  readonly hasInstanceOf: (service: string) => boolean
  /** The selected external nodes that the servers' files declare. */
  readonly declaredNodes: readonly string[]
  /** The selectors that match nothing, and the named agents that have stopped. */
  readonly unmatched: readonly AgentGroup[]
}

const lower = (name: string): string => name.toLowerCase()

const aclNote = (authorizer: AclAuthorizer, ...resources: readonly ('node' | 'service')[]): string =>
  resources.every(resource => authorizer.allowsAll(resource, 'read')) ? '' : ', as far as the token may read'

/**
 * Without `nodes`, the nodes that have an instance of the services are selected. For a deployment, a server also stands
 * for the external nodes that it declares.
 */
export async function select(facts: FleetFacts, authorizer: AclAuthorizer, query: StatusQuery): Promise<Selection> {
  const { nodes, unmatched } = await selectNodes(facts, authorizer, query.nodes)
  const hasNodes = query.nodes.length > 0
  const { catalog } = facts
  const isDeployment = query.isSettled || query.revision !== undefined
  const declared = isDeployment ? [...catalog.origins.ids('node')].filter(name => isDeclaredNode(catalog, name)) : []
  const isDeclaring = ({ info }: MemberRecord): boolean =>
    nodes.has(lower(info.name)) && (catalog.digests.get('nodes', info.id)?.digest ?? '') !== ''
  if (catalog.members.servers().some(isDeclaring)) for (const name of declared) nodes.add(lower(name))
  const isSelected = ({ node: { node }, service }: Instance): boolean =>
    (!hasNodes || nodes.has(lower(node)))
    && authorizer.allows('node', 'read', node)
    && authorizer.allows('service', 'read', service.name)
  const services = new Set(query.services.map(lower))
  for (const name of services) {
    const instances = facts.catalog.health.instances(name).filter(isSelected)
    for (const { node } of instances) nodes.add(lower(node.node))
    const where = (hasNodes ? ' on these nodes' : '') + aclNote(authorizer, 'node', 'service')
    if (instances.length === 0) unmatched.push(noMatch(`the service ${JSON.stringify(name)} has no instance${where}`))
    await yieldIfDue()
  }
  const isNarrowed = hasNodes || services.size > 0
  const hosted = new Set([...nodes].flatMap(node => facts.catalog.services.ofNode(node).map(({ name }) => lower(name))))
  return {
    isNarrowed,
    namesNodes: hasNodes,
    hasInstanceOf: service => !isNarrowed || hosted.has(lower(service)),
    hasNode: name => !isNarrowed || nodes.has(lower(name)),
    hasService: name => services.size === 0 || services.has(lower(name)),
    declaredNodes: declared.filter(name => !isNarrowed || nodes.has(lower(name))),
    unmatched,
  }
}

async function selectNodes({ catalog }: FleetFacts, authorizer: AclAuthorizer, selectors: readonly string[]) {
  const nodes = new Set<string>()
  const unmatched = new Array<AgentGroup>()
  for (const selector of new Set(selectors.map(lower))) {
    const isPattern = hasWildcard(selector)
    const members = (
      isPattern
        ? catalog.members.all().filter(({ info }) => matchesWildcard(selector, lower(info.name)))
        : catalog.members.named(selector)
    ).filter(({ info }) => canSeeAgent(authorizer, info.name))
    const Nodes = [...new Set(members.map(({ info }) => info.name))]
    for (const name of Nodes) nodes.add(lower(name))
    if (members.length === 0) unmatched.push(noMatch(unmetTexts.noAgent(selector) + aclNote(authorizer, 'node')))
    else if (members.every(({ state }) => state === 'left'))
      unmatched.push({ Code: 'stopped', Message: 'the agent has stopped', Nodes })
    await yieldIfDue()
  }
  return { nodes, unmatched }
}

export const noMatch = (Message: string): AgentGroup => ({ Code: 'no-match', Message, Nodes: [] })
