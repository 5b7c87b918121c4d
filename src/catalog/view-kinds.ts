/**
 * Kinds of views that hold what DNS needs. A client agent caches only the parts of the catalog that it is queried for:
 * the instances of a service; a node by name, ID or ID prefix; or the nodes and services with an address.
 */
export const viewKinds = ['service', 'node', 'address'] as const
export type ViewKind = (typeof viewKinds)[number]

/**
 * Kinds of views that hold full entries with revisions, for HTTP: a service's instances with their nodes and checks;
 * only its checks; a node with its services and checks; all nodes; and all service names and tags. The last two take no
 * name, except for {@link everyInstance}.
 */
export const exactKinds = ['instances', 'checks', 'node-entries', 'nodes', 'names'] as const
export type ExactKind = (typeof exactKinds)[number]

/** As the name of a `names` view, makes its index change with every instance. */
export const everyInstance = 'every-instance'
