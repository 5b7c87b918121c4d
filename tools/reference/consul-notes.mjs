// What no source file says in so many words: how endpoints, commands and keys of muster differ from those of Consul 1.10.
// docs/consul.md is made of it.

const aliasRights = 'an alias check takes the right to read what it mirrors, whose output it shows'
const keyring =
  'nothing is changed where an agent could not follow and would be cut off; agents that do not answer are counted and have no key; client agents are given join keys; with `encrypt_verify_outgoing` false it is refused, since keys would travel in the clear'

/** Endpoints that Consul does not have. `*` at the end: and all that begin so. */
export const ownEndpoints = [
  '/v1/agent/ready',
  '/v1/agent/config',
  '/v1/agent/config/file',
  '/v1/agent/config/settings',
  '/v1/agent/stream',
  '/v1/agent/plan',
  '/v1/agent/sync',
  '/v1/agent/check/history/*',
  '/metrics',
  '/v1/internal/ui/sessions',
  '/v1/internal/ui/dns',
  '/v1/acl/explain',
  '/v1/acl/missing',
  '/v1/internal/acl/rights',
  '/v1/internal/acl/copies/*',
]

/** Endpoints: what is not as in Consul 1.10. Those without a line here are as there. */
export const endpointNotes = {
  '/v1/agent/self':
    "figures of gossip are absent; `Version` is `1.10.0`, by which clients judge what they may ask for, and muster's own stands in `MusterVersion`; a member's tag `build` has both, `1.10.0:0.1.0`; `DebugConfig` has what means something here; figures that move by themselves (`Stats`, `Coord`) may be a second old",
  '/v1/agent/members':
    'same fields; a member whose status cannot be known, because there is no leader, has `UnheardSince` too; statuses come from leases, see [failure detection times](production.md#failure-detection-times)',
  '/v1/agent/services': 'each entry also says who declared it',
  '/v1/agent/service/*':
    'also says who declared it, with the accessor of the token where that was a client; `?node=` asks the agent of that node',
  '/v1/agent/service/register': aliasRights,
  '/v1/agent/service/deregister/*':
    '`X-Muster-Warning` when a file declares it, since a reload brings it back; `?node=` hands it to the agent of that node',
  '/v1/agent/service/maintenance/*': '`?node=` hands it to the agent of that node',
  '/v1/agent/checks': 'each entry also says who declared it, and since when it has its status (`StatusSince`)',
  '/v1/agent/check/register': aliasRights,
  '/v1/agent/check/deregister/*': '`?node=` hands it to the agent of that node',
  '/v1/agent/join/*': 'a lone server that nobody told what it is becomes a client agent of those it joins',
  '/v1/agent/reload': 'a broken file keeps its last good content, the rest applies; 500 says what is wrong and where',
  '/v1/agent/token/*':
    'with `?keep` (muster only) the agent has the token after a restart too, unless `acl.enable_token_persistence` is false',
  '/v1/agent/metrics': "Prometheus' format without a setting; names are muster's where there is no counterpart",
  '/debug/pprof/profile': 'profile of V8 (`.cpuprofile`), not of Go; with `enable_debug`',
  '/debug/pprof/heap': 'likewise (`.heapprofile`)',
  '/debug/pprof/trace': 'likewise (trace events of V8 and Node.js)',
  '/debug/pprof/goroutine': 'what Node.js waits for, counted by kind; with `enable_debug`',
  '/v1/catalog/register':
    '`X-Muster-Warning` names the owner when the node has a live agent, which puts its own entries back; a node keeps its id when a registration names none; ids of services and checks that differ in letter case are different ones',
  '/v1/catalog/deregister': 'likewise',
  '/v1/catalog/nodes': 'a node that is mirrored from a Consul says so (`Origin`), here and wherever nodes are shown',
  '/v1/catalog/service/*': 'a blocked query on a service that does not exist yet wakes for that service only',
  '/v1/catalog/node/*': 'a blocked query wakes for that node only',
  '/v1/catalog/node-services/*': 'likewise',
  '/v1/health/node/*': 'a blocked query wakes for that node only',
  '/v1/health/state/*':
    'checks also say since when they have their status (`StatusSince`), where that is known; so in the other `health` answers',
  '/v1/health/service/*': 'as `catalog/service`',
  '/v1/kv/*':
    'a key may begin with a slash, or have two in a row, when they are written as `%2F`; a key that is mirrored from a Consul is written there alone (409)',
  '/v1/event/fire/*': 'name, payload and filters may have 512 bytes together, which in Consul is less by the encoding',
  '/v1/event/list': 'events go through the servers: each agent gets each one at least once, instead of at most once',
  '/v1/query/*/execute': '`connect` has no effect',
  '/v1/operator/raft/peer': 'refused where it would leave no majority',
  '/v1/operator/raft/transfer-leader': 'as Consul since 1.11',
  '/v1/operator/usage': 'as Consul since 1.14',
  '/v1/operator/keyring': keyring,
  '/v1/snapshot':
    'same outer form (gzip, tar, checksums); archives of Consul are restored, but Consul cannot restore those of muster',
  '/v1/acl/templated-policies': 'as Consul since 1.17',
  '/v1/acl/templated-policy/name/*': 'as Consul since 1.17',
  '/v1/acl/templated-policy/preview/*': 'as Consul since 1.17',
}

/** Endpoints of Consul 1.10 that muster answers with 404, and why. Those of the mesh are left out. */
export const absentEndpoints = { '/debug/pprof/*': 'the other profiles are those of Go' }

/** Commands that Consul does not have. */
export const ownCommands = [
  'plan',
  'ready',
  'services list',
  'checks',
  'import',
  'check-config',
  'acl agent-tokens',
  'acl explain',
  'acl missing',
  'doctor',
  'completion',
  'man',
]

/** Commands: what is not as in Consul 1.10. Those without a line here are as there. */
export const commandNotes = {
  'agent':
    "Consul's flags, those without effect named as such by `-h`; needs no `-data-dir`; without a word about servers it is a server of its own",
  'validate':
    'every finding in one pass, with file, line and column; `-format` text, json, github, sarif, junit; `-strict`: warnings count, too; standard input',
  'reload': 'waits for the outcome; exit code 1 and the places when something is broken',
  'kv delete':
    '`-recurse` without a prefix is refused, since a variable of the script is more likely empty than every key unwanted: `""` means every key',
  'keyring': keyring,
  'debug': 'no KV values, tokens or passwords in the archive; `-output` names the same files',
  'snapshot save': "muster's own archives, see `/v1/snapshot`",
  'snapshot restore': 'archives of Consul too; what is left out of them is named',
  'snapshot inspect': 'archives of Consul too, with what a restore leaves out',
  'operator raft transfer-leader': 'as Consul since 1.11',
  'operator usage instances': 'as Consul since 1.14, in one table',
  'operator raft remove-peer': 'refused where it would leave no majority',
  'acl bootstrap':
    'with a secret of your own as Consul since 1.15; gives the agent tokens for its node, the services of its files and DNS, unless `-no-agent-tokens`',
  'acl token read': '`-expanded` as Consul since 1.12',
  'acl token update':
    '`-append-...` as Consul since 1.15; links stay when none are given, and a warning lists removed ones',
  'acl binding-rule update': 'the type stays without `-bind-type`',
  'acl templated-policy list': 'as Consul since 1.17',
  'acl templated-policy read': 'as Consul since 1.17',
  'acl templated-policy preview': 'as Consul since 1.17',
  'acl set-agent-token':
    'the agent has the token after a restart too, unless `acl.enable_token_persistence` is false; also `recovery`, `config_file_service_registration` and `dns` of later versions',
  'lock': 'takes `session:write` and `key:write`; `agent:read`, which Consul asks for too, only with `-datacenter`',
  'exec':
    'takes `session:write`, and `key:write` and `event:write` on `_rexec`; `agent:read`, which Consul asks for too, only with `-datacenter`',
  'rtt': 'with `-wan`, between servers of datacenters',
}

/**
 * Keys that some agents refuse to start with, since ignoring them would leave someone believing in a protection that is
 * not there.
 */
const withKey = 'servers that run an etcd need `encrypt` beside it, which encrypts Raft'
const cloud =
  'the machines of a cloud are not looked up: name a DNS name whose addresses are those of the servers, or list the addresses; or let a script write them into a file of the configuration directory, as `{"retry_join": [...]}`'

export const refusedKeys = {
  encrypt: 'also a join key (`muster keygen -join`), with which an agent can be no server',
  verify_incoming: withKey,
  verify_incoming_rpc: withKey,
  verify_outgoing: withKey,
  verify_server_hostname: withKey,
  auto_encrypt:
    '`allow_tls` needs `encrypt` beside it, from which the certificates are made. The HTTPS API shows none of them',
  tls: `\`verify_*\` of \`defaults\` and \`internal_rpc\`: ${withKey}`,
  retry_join: `\`provider=...\` is refused, since ${cloud}`,
  retry_join_wan: 'likewise',
}
