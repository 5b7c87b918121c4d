import { fieldsOf, objectsOf } from '../../../lib/data/plain-data.js'
import { List, Struct, toBytes, toText } from '../../../lib/go-template/index.js'
import { isAllowedInPath } from '../../../lib/text/printable.js'
import type { DataRead } from '../../../model/consumers/templates.js'
import {
  instanceValue,
  nodeServiceValue,
  nodeValue,
  sortBy,
  sortedTags,
  stringList,
  stringOf,
} from './catalog-values.js'
import {
  argumentText,
  nearPattern,
  parseBody,
  partsOf,
  partsWithName,
  request,
  scopePattern,
  type ArgumentParts,
  type TemplateQuery,
} from './query.js'
import { pathSegment } from '../../../lib/http/path-segment.js'

const allNodes: DataRead = { resource: 'node' }
const allServices: DataRead = { resource: 'service' }

export const instanceList = (instances: readonly Struct[]): List => new List(instances, '[]*dependency.HealthService')

/** The lists from which the critical instances were removed, so that `serveCritical` could never add one. */
export const withoutCritical = new WeakSet<List>()

/** Reads all instances. The caller selects by tag and status, so that all uses of a service share one request. */
export const instancesQuery = (
  argument: string,
  parts: ArgumentParts,
  filter: string | undefined,
): TemplateQuery<readonly Struct[]> => ({
  kind: 'service',
  argument,
  ...request(
    `/v1/health/service/${pathSegment(parts.name ?? '')}`,
    parts,
    [allNodes, { resource: 'service', name: parts.name ?? '' }],
    filter === undefined ? {} : { filter: argumentText(filter) },
  ),
  parse: body => {
    const instances = objectsOf(parseBody(body)).map(instanceValue)
    return parts.near === undefined ? sortBy(instances, 'Node', 'ID') : instances
  },
})

const preparedForm = new RegExp(`^(?<name>\\w[\\w.-]*)${scopePattern}${nearPattern}$`)

/** The result is undefined if there is no such prepared query. */
export function preparedQuery(argument: string): TemplateQuery<List | undefined> {
  const parts = partsOf(argument, preparedForm, 'NAME[@DATACENTER][~NEAR]')
  return {
    kind: 'query',
    argument,
    ...request(`/v1/query/${parts.name ?? ''}/execute`, parts, [allNodes, allServices]),
    pollInterval: 2000,
    parse: body => {
      if (body === '') return undefined
      // The server shuffles the instances, which would rewrite the file after every request.
      const instances = objectsOf(fieldsOf(parseBody(body)).Nodes).map(instanceValue)
      const list = instanceList(parts.near === undefined ? sortBy(instances, 'Node', 'ID') : instances)
      withoutCritical.add(list)
      return list
    },
  }
}

const servicesForm = new RegExp(`^${scopePattern}$`)

export const servicesQuery = (argument: string): TemplateQuery<List> => ({
  kind: 'services',
  argument,
  ...request('/v1/catalog/services', partsOf(argument, servicesForm, '[@DATACENTER]'), [allServices], {
    'names-only': '',
  }),
  parse: body => {
    const services = Object.entries(fieldsOf(parseBody(body))).map(
      ([name, tags]) => new Struct('*dependency.CatalogSnippet', { Name: toBytes(name), Tags: sortedTags(tags) }),
    )
    return new List(sortBy(services, 'Name'), '[]*dependency.CatalogSnippet')
  },
})

const nodesForm = new RegExp(`^${scopePattern}${nearPattern}$`)

export function nodesQuery(argument: string): TemplateQuery<List> {
  const parts = partsOf(argument, nodesForm, '[@DATACENTER][~NEAR]')
  return {
    kind: 'nodes',
    argument,
    ...request('/v1/catalog/nodes', parts, [allNodes]),
    parse: body => {
      const nodes = objectsOf(parseBody(body)).map(nodeValue)
      return new List(parts.near === undefined ? sortBy(nodes, 'Node', 'Address') : nodes, '[]*dependency.Node')
    },
  }
}

const nodeForm = new RegExp(`^(?<name>\\w[\\w.-]*)?${scopePattern}$`)

/** Returns undefined if no request can name the node, or if it is the agent's and that name is not known yet. */
export function nodeQuery(
  argument: string,
  knownNames: readonly string[],
  agentNodeName: () => string | undefined,
): TemplateQuery<Struct> | undefined {
  const parts = partsWithName(argument, nodeForm, '[NAME][@DATACENTER]', knownNames)
  const name = parts.name ?? agentNodeName()
  if (name === undefined || !isAllowedInPath(name)) return undefined
  return {
    kind: 'node',
    argument,
    ...request(`/v1/catalog/node/${pathSegment(name)}`, parts, [{ resource: 'node', name }, allServices]),
    parse: body => {
      const { Node: node, Services: byId } = fieldsOf(parseBody(body))
      const services = sortBy(objectsOf(Object.values(fieldsOf(byId))).map(nodeServiceValue), 'Service', 'ID')
      return new Struct('*dependency.CatalogNode', {
        Node: nodeValue(node),
        Services: new List(node === undefined ? null : services, '[]*dependency.CatalogNodeService'),
      })
    },
  }
}

export const nodeNameQuery: TemplateQuery<string> = {
  kind: 'node',
  argument: '',
  path: '/v1/agent/self',
  reads: [],
  pollInterval: 300_000,
  parse: body => toText(stringOf(fieldsOf(fieldsOf(parseBody(body)).Config).NodeName)),
}

export const datacentersQuery: TemplateQuery<List> = {
  kind: 'datacenters',
  argument: '',
  path: '/v1/catalog/datacenters',
  reads: [],
  pollInterval: 15_000,
  parse: body => stringList([parseBody(body)].flat().map(stringOf).sort()),
}

/** Fails while a datacenter is unreachable. */
export const leaderQuery = (datacenter: string): TemplateQuery<string> => ({
  kind: 'datacenters',
  argument: '',
  path: `/v1/status/leader?dc=${encodeURIComponent(datacenter)}`,
  reads: [],
  pollInterval: 15_000,
  parse: body => stringOf(parseBody(body)),
})
