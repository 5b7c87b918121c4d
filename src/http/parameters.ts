/** What parameters behind `?` do, by name, as the reference says it. */
export type Parameters = Readonly<Record<string, string>>

/** Those that every request may have. */
export const common: Parameters = {
  token: 'ACL token, for clients that cannot send headers. Prefer `X-Consul-Token` or `Authorization: Bearer`.',
  pretty: 'Pretty-print the JSON response.',
}

/** How new an answer has to be; without any of them, as new as every acknowledged write. */
export const freshness: Parameters = {
  stale: 'Any server may respond from its local state, even without a leader.',
  consistent: 'Confirm with a quorum of servers that this one is up to date before responding.',
  max_stale: 'Like `stale`, as long as the responding server lags by no more than this duration.',
  leader: 'Reflect every acknowledged write, regardless of `discovery_max_stale`.',
}

/** Those of a read that can wait for a change. */
export const waiting: Parameters = {
  index: 'Block until the data has changed since the response with this `X-Consul-Index`.',
  wait: 'Maximum time to block: a duration, `5m` by default and `10m` at most.',
  ...freshness,
}

/** Those of a read that a client agent answers from what it follows. */
export const cached: Parameters = {
  cached: 'The agent may respond from its cache; `X-Cache` and `Age` report the age of the data.',
}

/** Keeps entries by what they are. */
export const filter: Parameters = {
  filter: 'Only entries that match this expression, such as `Meta.env == "production"`.',
}

/** Orders a list. */
export const near: Parameters = {
  near: 'Sort by round-trip time from this node, nearest first; `_agent` is the node of the queried agent.',
}

/** Keeps entries by their node. */
export const nodeMeta: Parameters = {
  'node-meta': 'Only nodes with this metadata, as `key:value`. May be repeated.',
}

/** Keeps instances by their tags. */
export const tag: Parameters = { tag: 'Only instances with this tag. May be repeated.' }
