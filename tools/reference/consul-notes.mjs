// Notes on how muster's endpoints, commands and keys differ from Consul. Used to generate docs/reference/consul.md.

const aliasPermissionNote =
  'an alias check requires read permission on its target, because it exposes the output of that target'

/** Endpoints that Consul does not have. A trailing `*` matches all paths with that prefix. */
export const ownEndpoints = [
  '/v1/agent/ready',
  '/v1/agent/config',
  '/v1/agent/config/file',
  '/v1/agent/config/settings',
  '/v1/agent/stream',
  '/v1/agent/plan',
  '/v1/agent/dns',
  '/v1/agent/dns/verdict',
  '/v1/agent/dns/destinations/*',
  '/v1/agent/export',
  '/v1/agent/init',
  '/v1/agent/local-credential',
  '/v1/agent/overrides',
  '/v1/agent/advisory-checks',
  '/v1/agent/problems',
  '/v1/agent/sources',
  '/v1/agent/sync',
  '/v1/agent/templates',
  '/v1/agent/check/history/*',
  '/v1/agent/end-maintenance',
  '/v1/agent/enroll',
  '/v1/agent/stop',
  '/v1/changes',
  '/v1/declared/*',
  '/v1/status/fleet',
  '/v1/status/manifest/*',
  '/v1/operator/machine/*',
  '/v1/operator/mirror',
  '/v1/operator/imports',
  '/metrics',
  '/v1/internal/ui/counts',
  '/v1/internal/ui/sessions',
  '/v1/internal/ui/dns',
  '/v1/acl/explain',
  '/v1/acl/missing',
  '/v1/acl/join-token*',
  '/v1/internal/acl/rights',
  '/v1/internal/acl/copies/*',
]

/** Endpoints that differ from Consul. All others behave the same. */
export const endpointNotes = {
  '/v1/agent/self':
    "has no gossip statistics; `Version` follows `consul_version`, since clients use it for feature detection, and muster's version is in `MusterVersion` and, under 1.21, in `Revision`; `BuildDate` is a placeholder; a member's `build` tag contains both, as in `1.10.0:0.8.0`; `DebugConfig` contains only settings that apply to muster; `Stats` and `Coord` may be up to a second old",
  '/v1/agent/members':
    'adds `UnheardSince` to members whose status is unknown because there is no leader; statuses are based on leases, see [failure detection times](failure-handling.md#failure-detection)',
  '/v1/agent/version': "`SHA` is muster's version, and `BuildDate` is a placeholder",
  '/v1/agent/services': 'each entry also reports its source',
  '/v1/agent/service/*':
    "`ContentHash` is not the hash that Consul computes for the same service; also reports the source of the service, with the token's accessor ID if it was registered through the API; `?node=` forwards the request to that node's agent",
  '/v1/agent/service/register': aliasPermissionNote,
  '/v1/agent/service/deregister/*':
    "[409](reloading.md#overrides) if a file defines the service; with `reject_api_overrides: false`, it succeeds and sets `X-Muster-Warning`, because a reload registers the service again; `?node=` forwards the request to that node's agent",
  '/v1/agent/service/maintenance/*': "`?node=` forwards the request to that node's agent",
  '/v1/agent/checks':
    'each entry also reports its source and the time of its last status change (`StatusSince`); a check with `Advisory: true` or `Withheld: true` does not count towards health',
  '/v1/agent/check/register': aliasPermissionNote,
  '/v1/agent/check/deregister/*': "`?node=` forwards the request to that node's agent",
  '/v1/agent/join/*': 'a single server with no configured role becomes a client agent of the cluster that it joins',
  '/v1/agent/reload':
    'an invalid file retains its last valid version and the other files are applied; the 500 response lists each error with its position',
  '/v1/agent/token/*':
    '`?keep` (muster only) persists the token across restarts, unless `acl.enable_token_persistence` is false',
  '/v1/agent/metrics':
    'the Prometheus format is always enabled; metrics with no Consul equivalent have their own names',
  '/debug/pprof/profile':
    'returns a V8 CPU profile (`.cpuprofile`) instead of a Go profile; like the other profiles, requires `enable_debug`',
  '/debug/pprof/heap': 'returns a V8 heap profile (`.heapprofile`)',
  '/debug/pprof/trace': 'returns V8 and Node.js trace events',
  '/debug/pprof/goroutine': 'returns the number of active Node.js resources by type',
  '/v1/catalog/register':
    "if the node has a running agent, which will restore its own entries, `X-Muster-Warning` names that agent; 409 for a node that the servers declare, and for [what an agent's files declare](reloading.md#overrides); a node keeps its ID when a registration omits it; service and check IDs are case-sensitive",
  '/v1/catalog/deregister': 'same as `/v1/catalog/register`',
  '/v1/catalog/nodes':
    'nodes mirrored from Consul have an `Origin` field, here and in all other responses that contain nodes',
  '/v1/catalog/service/*': 'the metadata `version` of the `consul` service is always `1.10.0`',
  '/v1/health/state/*':
    'checks include the time of their last status change (`StatusSince`) if it is known, here and in the other health endpoints',
  '/v1/health/service/*': 'same as `/v1/catalog/service/*`',
  '/v1/kv/*':
    'a key can start with a slash or contain consecutive slashes if they are encoded as `%2F`; writing a key that is mirrored from Consul returns 409; keys with `..` segments, which Consul 1.22 rejects by default, are accepted',
  '/v1/event/fire/*': "name, payload and filters can total 512 bytes; Consul's limit also counts the encoding overhead",
  '/v1/event/list':
    'servers distribute events, so each agent receives an event at least once instead of at most once; `node`, `service` and `tag` have no effect, as in Consul',
  '/v1/query/*/execute': '`connect=true` returns no instances, since muster has no service mesh',
  '/v1/operator/raft/peer': 'rejected if the cluster would lose quorum',
  '/v1/operator/keyring':
    'rejects a change that would disconnect an agent; unresponsive agents are counted as having no key; client agents receive join keys; rejected when `encrypt_verify_outgoing` is false, because keys would be sent in plaintext',
  '/v1/acl/create':
    'this and the other legacy ACL endpoints, which Consul removed in 1.11 and 1.15, remain under both values of `consul_version`',
  '/v1/internal/acl/authorize':
    'the `operator` rule decides about the resource `peering`; `peering` rules have no effect',
  '/v1/snapshot':
    "uses the same container format (gzip, tar, checksums); muster can restore Consul's snapshots, but Consul cannot restore muster's; restores the ACLs of the cluster's own snapshot only with `?acl`",
}

/** Consul endpoints for which muster returns 404, with the reason. Excludes the service mesh. */
export const absentEndpoints = {
  '/debug/pprof/*': 'the other profiles are specific to Go',
  '/v1/internal/ui/catalog-overview': "it serves only Consul's own web UI",
}

/** Commands that Consul does not have. */
export const ownCommands = [
  'plan',
  'deploy',
  'ready',
  'services list',
  'services export',
  'checks',
  'import',
  'check-config',
  'acl agent-tokens',
  'acl explain',
  'acl missing',
  'check',
  'doctor',
  'template',
  'template status',
  'template reload',
  'template stop',
  'kv sync',
  'status',
  'changes',
  'schema',
  'stop',
  'init',
  'join-token create',
  'join-token list',
  'join-token revoke',
  'join-token generate',
  'remove',
  'mirror remove-copies',
  'explain',
  'lookup',
  'completion',
  'man',
]

/** Commands that differ from Consul. All others behave the same. */
export const commandNotes = {
  'agent':
    "accepts Consul's flags, and `-h` marks those that have no effect; `-data-dir` is optional; runs as a single server unless a role is configured",
  'validate':
    'reports all diagnostics in one pass, with file, line and column; `-format` selects text, json, github, sarif or junit; `-strict` also fails on warnings; can read standard input',
  'reload': 'waits for the result; if the configuration has errors, prints their positions and exits with 1',
  'kv delete':
    'rejects `-recurse` without a prefix, which is usually an unset shell variable; pass `-all` to delete all keys',
  'keyring': 'same as `/v1/operator/keyring`',
  'debug':
    'the archive contains no KV values, tokens or passwords; `-output` uses the same file names; has no `-since`',
  'login': 'has no `-aws-*` flags',
  'catalog services': 'has no `-peer`',
  'version': "`Version` is muster's own",
  'snapshot save': "writes muster's own format, see `/v1/snapshot`",
  'snapshot decode': "also reads muster's snapshots, whose records have other fields",
  'snapshot restore':
    "also restores Consul's snapshots, and reports the data that it skips; restores the ACLs of the cluster's own snapshot only with `-acl`",
  'snapshot inspect': "also reads Consul's snapshots, and reports the data that a restore would skip",
  'operator usage instances': 'prints a single table',
  'operator raft remove-peer': 'rejected if the cluster would lose quorum',
  'acl bootstrap':
    'also sets agent tokens for the node, the services in its files and DNS, unless you pass `-no-agent-tokens`',
  'acl token update': 'keeps all links if none are given, and warns about removed ones',
  'acl binding-rule update': 'keeps the type unless `-bind-type` is given',
  'acl set-agent-token': 'persists the token across restarts, unless `acl.enable_token_persistence` is false',
  'lock':
    'requires `session:write` and `key:write`; unlike Consul, requires `agent:read` only with `-datacenter`, and [stops its program](../locks.md#run-a-program-under-a-lock) when the lock is unconfirmed for 9 s',
  'exec':
    'requires `session:write`, and `key:write` and `event:write` on `_rexec`; unlike Consul, requires `agent:read` only with `-datacenter`',
  'rtt': 'with `-wan`, estimates the round-trip time between servers of different datacenters',
}

/** Keys that can prevent an agent from starting, because ignoring them would give a false sense of security. */
const withKey = 'servers that run etcd also require `encrypt`, which encrypts Raft traffic'

export const keyNotes = {
  'encrypt': 'also accepts a join key (`muster keygen -join`), which does not allow the agent to act as a server',
  'verify_incoming': withKey,
  'verify_incoming_rpc': withKey,
  'verify_outgoing': withKey,
  'verify_server_hostname': withKey,
  'auto_encrypt':
    '`allow_tls` also requires `encrypt`, from which the certificates are derived. The HTTPS API does not use these certificates',
  'tls': `\`verify_*\` of \`defaults\` and \`internal_rpc\`: ${withKey}`,
  'retry_join':
    '[cloud auto-join](../cloud-auto-join.md) has the providers `aws` (EC2), `gce`, `k8s` and `srv`. Other providers, unknown keys, `credentials_file` and `kubeconfig` are rejected; use `exec=` instead',
  'limits.http_max_conns_per_client':
    'applies [separately](limits.md#connections) to waiting requests, reads and writes; an idle connection gives up its room',
  'limits.request_limits':
    'counts HTTP requests instead of RPCs, and treats every method but GET as a write; allows bursts of one second; always rejects with 429, never with 503; `/v1/status`, `/v1/operator` and the calls between agents are exempt',
  'retry_join_wan': 'same as `retry_join`',
}
