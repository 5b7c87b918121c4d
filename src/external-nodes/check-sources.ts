import {
  exactNode,
  isDeclaredNode,
  type CatalogReads,
  type Check,
  type ExternalCheck,
  type Node,
  type Topic,
} from '../catalog/index.js'
import { impliedType } from '../checks/schema/index.js'
import { checkFromApi, type CheckDefinition, type Settings } from '../config/index.js'
import { errorMessage } from '../lib/errors.js'
import { sameName } from '../lib/text/same-name.js'
import { declaredNodeId } from '../model/catalog/declared.js'
import { withoutServer } from './outputs.js'

/** Maximum checks that the leader runs from definitions in the catalog. */
const maxCatalogChecks = 2000

/** A stored check that is the leader's to run. */
export interface AssignedCheck extends ExternalCheck {
  /** Changes whenever `define` would return something else. */
  readonly version: string
  /** Returns the definition, or the reason why the check cannot run. */
  readonly define: () => CheckDefinition | string
}

export interface CheckSource {
  list(): readonly AssignedCheck[]
  /** The topics that advance when the list or one of its stored checks may have changed. Never empty. */
  topics(): readonly Topic[]
}

const topicsOf = ({ origins, nodes, services, checks }: CatalogReads, isActive: boolean): readonly Topic[] => [
  origins.topics.all(),
  ...(isActive ? [nodes.topics.all(), services.topics.all(), checks.topics.inState('any')] : []),
]

export const declaredNodes = (catalog: CatalogReads): readonly string[] =>
  [...catalog.origins.ids('node')].filter(name => isDeclaredNode(catalog, name))

/** The checks of declared nodes. The catalog only selects among the definitions from this server's files. */
export const declaredChecks = (
  catalog: CatalogReads,
  definitions: () => ReadonlyMap<string, CheckDefinition>,
): CheckSource => ({
  topics: () => topicsOf(catalog, declaredNodes(catalog).length > 0),
  list: () =>
    declaredNodes(catalog).flatMap(name => {
      const versions = new Map(catalog.origins.checksOf(name).map(version => [definitions().get(version)?.id, version]))
      return catalog.checks.ofNode(name).map(({ node, id }): AssignedCheck => {
        const version = versions.get(id) ?? ''
        return {
          node,
          id,
          version,
          define: () => definitions().get(version) ?? 'its definition is not in the config files of this server',
          isCurrent: state =>
            isDeclaredNode(state, name) && (version === '' || state.origins.checksOf(name).includes(version)),
        }
      })
    }),
})

/** consul-esm's mark, on a node that nothing else is responsible for. */
const isExternal = (state: CatalogReads, node: Node | undefined): boolean =>
  node?.meta?.['external-node'] === 'true'
  && node.origin === undefined
  && !isDeclaredNode(state, node.node)
  && state.members.named(node.node).every(member => member.state === 'left')

/** A check without a target, or with a TTL, gets its status from the client that registered it. */
const hasTarget = ({ definition }: Check): boolean =>
  !['', 'ttl'].includes(impliedType(key => key in definition))
  || ['UDP', 'OSService', 'TLS'].some(key => key in definition)

/**
 * Returns the nodes that are no longer declared and have a frozen check. A check is frozen if nothing runs it, and no
 * client has updated it since the declaration was removed.
 */
export const abandonedNodes = (catalog: CatalogReads): readonly string[] =>
  [...catalog.nodes.all()].flatMap(({ node, id }) => {
    if (id === '' || catalog.members.get(id) !== undefined || isDeclaredNode(catalog, node)) return []
    const isFrozen = (check: Check): boolean =>
      !hasTarget(check) && (check.output === '' || withoutServer(check.output) !== check.output)
    return catalog.checks.ofNode(node).some(isFrozen) && sameName(id, declaredNodeId(node)) ? node : []
  })

const versionOf = ({ serviceId, definition }: Check): string => JSON.stringify([serviceId, definition])

/** The checks that were registered with a `Definition` on external nodes, while the setting allows it. */
export function catalogChecks(catalog: CatalogReads, settings: () => Settings): CheckSource {
  const isEnabled = (): boolean => settings().externalNodes.runCatalogChecks
  const assign = (check: Check, position: number): AssignedCheck => {
    const { node, id } = check
    const version = versionOf(check)
    const isExcess = position >= maxCatalogChecks
    return {
      node,
      id,
      version: isExcess ? '' : version,
      define: () =>
        isExcess ? `the catalog has more than ${maxCatalogChecks} checks to run` : definitionOf(check, settings()),
      isCurrent: (state, stored) =>
        isEnabled() && isExternal(state, exactNode(state, node)) && versionOf(stored) === version,
    }
  }
  return {
    topics: () => topicsOf(catalog, isEnabled()),
    list: () =>
      (isEnabled() ? [...catalog.nodes.all()] : [])
        .flatMap(node => (isExternal(catalog, node) ? catalog.checks.ofNode(node.node).filter(hasTarget) : []))
        // A new check must not displace one that runs.
        .sort((a, b) => a.created - b.created)
        .map(assign),
  }
}

/** Validates as the agent API does. Any client with node:write may have written the definition. */
function definitionOf({ id, serviceId, definition }: Check, settings: Settings): CheckDefinition | string {
  const { SessionName: _session, ...fields } = definition
  try {
    const check = checkFromApi({ Interval: '30s', ...fields, Name: id, ServiceID: serviceId }, settings)
    if (['http', 'tcp', 'grpc'].includes(check.kind.type)) return check
    return `only HTTP, TCP and gRPC checks run from the catalog, found ${check.kind.type}; declare the node in a file`
  } catch (error) {
    return errorMessage(error)
  }
}
