/** Descriptions of query parameters by name, for the API reference. */
export type ParameterDocs = Readonly<Record<string, string>>

export const common: ParameterDocs = {
  token: 'ACL token, for clients that cannot send headers. Prefer `X-Consul-Token` or `Authorization: Bearer`.',
  pretty: 'Pretty-print the JSON response.',
}

/** Consistency modes. By default, a read reflects every acknowledged write. */
export const freshness: ParameterDocs = {
  stale: 'Any server may respond from its local state, even without a leader.',
  consistent: 'Confirm with a quorum of servers that this one is up to date before responding.',
  max_stale: 'Like `stale`, as long as the responding server lags by no more than this duration.',
  leader: 'Reflect every acknowledged write, regardless of `discovery_max_stale`.',
}

export const waiting: ParameterDocs = {
  index: 'Block until the data has changed since the response with this `X-Consul-Index`.',
  wait: 'Maximum time to block: a duration, `5m` by default and `10m` at most.',
  ...freshness,
}

/** Parameters of reads that a client agent can serve from its cache. */
export const cached: ParameterDocs = {
  cached: 'The agent may respond from its cache; `X-Cache` and `Age` report the age of the data.',
}

export const filter: ParameterDocs = {
  filter: 'Only entries that match this expression, such as `Meta.env == "production"`.',
}

export const near: ParameterDocs = {
  near: 'Sort by round-trip time from this node, nearest first; `_agent` is the node of the queried agent.',
}

export const nodeMeta: ParameterDocs = {
  'node-meta': 'Only nodes with this metadata, as `key:value`. May be repeated.',
}

export const tag: ParameterDocs = { tag: 'Only instances with this tag. May be repeated.' }
