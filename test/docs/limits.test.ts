import fs from 'node:fs'
import path from 'node:path'
import { runInNewContext } from 'node:vm'
import t from 'tap'
import { readText } from '../support/read-text.js'

/**
 * Where each row of docs/reference/limits.md gets its value: `FILE EXPRESSION`, where the expression starts with a
 * constant of that file. A row with a key and no entry here has the key's default. Times are in milliseconds.
 */
const sources: Readonly<Record<string, string>> = {
  'URL and headers': 'config/resolve/http defaultHeaderBytes',
  'URL and headers of a forwarded request': 'cluster/rpc/protocol maxHeaderBytes',
  'Part of a snapshot that must arrive within each `http_config.read_timeout`': 'http/server/timeouts minUploadBytes',
  'Path of a Unix socket': 'config/resolve/listeners maxSocketPathBytes',
  'Spare connections of one address, as a multiple of that limit': 'http/server/client-connections spareFactor',
  'Data from a spare connection, while its address has more spare connections than that limit':
    'http/server/client-connections maxSpareBytes',
  "Percentage of the agent's file descriptors that connections may use before waiting requests are rejected (Linux)":
    'http/server/client-connections maxWaitingPercent',
  'Pipelined requests on a connection': 'http/server/pipeline-queue maxInFlight',
  'Request body, unless listed below': 'http/route defaultBodyLimit',
  'Body of a session': 'http/routes/session creationLimit',
  'Body of a prepared query': 'http/routes/query bodyLimit',
  'Body of a login': 'http/routes/acl/login loginLimit',
  'Body of a coordinate update': 'http/routes/coordinate bodyLimit',
  'Nesting of a JSON body': 'http/request/json-limits maxDepth',
  'Values in a JSON body': 'http/request/json-limits maxCommas',
  'Services in the health metrics': 'http/serializers/health-gauges maxServices',
  'Checks in the health metrics': 'http/serializers/health-gauges maxChecks',
  'Size of a service that `muster services export` prints': 'config/export/exported-file maxExportedServiceBytes',
  'Files that `deploy` copies from `common`, and likewise from the directory of a host': 'deploy/layout/file-source maxDeployedFiles',
  'Time for each of the three copies to a host, and for its restart, unless `-wait` is longer': 'deploy/run/rollout maxCopyMs',
  'Entries of `/v1/agent/problems`': 'http/routes/agent/problems maxProblems',
  'Duration of a profile': 'http/routes/profile maxSeconds*1000',
  'Estimated memory of large responses that wait to be built; one address gets at most half':
    'http/response/work-queue maxQueuedBytes',
  'Large responses that clients have not read yet': 'http/response/unread-responses defaultUnreadLimits.bytes',
  'Time for which a client may stop reading a large response':
    'http/response/unread-responses defaultUnreadLimits.timeoutMs',
  '`watch` parameters of a [stream](../finding-services.md#streaming-several-queries)':
    'http/routes/agent/stream maxWatches',
  'Responses held by one stream': 'http/response/stream-memory maxStreamBytes',
  'Responses held by all streams': 'http/response/stream-memory maxTotalBytes',
  'Log lines waiting for a `monitor` client': 'http/routes/agent/monitor monitorBacklog.lines',
  'Problems in the report of an agent': 'fleet/report maxReportedProblems',
  'Characters of a revision': 'model/revision maxRevisionLength',
  'Config directories whose revision an agent reports': 'fleet/deployment-report maxDeploymentEntries',
  'Services whose suspect checks an agent reports, and likewise for unverified checks':
    'fleet/deployment-report maxDeploymentEntries',
  'Passing checks of an agent that can excuse a standby': 'fleet/deployment-report maxPassingDigests',
  'New revisions that wait for the change log during an outage': 'cluster/client/heartbeats maxNewRevisions',
  'Files and directories in the manifest of an agent': 'model/manifest maxManifestEntries',
  'Total size of the files in a manifest': 'model/manifest maxManifestBytes',
  'Time for which a server waits for the manifest of another agent': 'cluster/node-manifest timeoutMs',
  'Patterns in `-node`': 'http/request/status-query maxPatterns',
  'Characters of a pattern in `-node`': 'http/request/status-query maxPatternLength',
  'Distinct problems that the status lists. The same limit applies to its other lists.': 'fleet/status maxListed',
  'Entries of the change log with `-dev`': 'changes/memory maxLinesInMemory',
  'Entries that wait for the disk': 'changes/change-log maxBufferedLength',
  'Disk space that the change log leaves free': 'changes/files reservedBytes',
  'Changes recorded for one write': 'changes/recorder maxChangesPerWrite',
  'Times that the same change to an object is recorded in one period': 'changes/repeats maxRepeats',
  'Characters of each string in an entry': 'changes/recorder maxTextLength',
  'Services listed in the entry of a node': 'catalog/changes/node-changes maxListedServices',
  'Entries in a response': 'http/request/change-query maxChangesPerResponse',
  'Entries that the web UI loads for the bars of one service': 'ui/history/use-history maxHistoryEntries',
  'Searches of the change log that run at once. One caller may use half of this limit.':
    'changes/search-turns maxSearches',
  'Characters of a filter': 'lib/filter/parse maxExpressionLength',
  'Nesting of a filter': 'lib/filter/parse maxDepth',
  'Characters of all regular expressions in a filter': 'lib/filter/compile maxRegexesLength',
  'Steps of a compiled regular expression': 'lib/text/regex maxSteps',
  'Comparisons on one item': 'lib/filter/meter maxPerItem',
  'CPU time of a filter': 'http/reads/item-filter maxCpuMicros/1000',
  'Files and subdirectories in a [directory of keys](../declared-data.md#keys)': 'config/key-files maxKeyFiles',
  'Size of a directory of keys': 'config/key-files maxKeyFileBytes',
  'Declared objects in one transaction': 'declared/transactions maxChanges',
  'Size of a transaction of declared objects': 'declared/transactions maxBytes',
  'Checks that the leader [runs from the catalog](../declared-data.md#replace-consul-esm)':
    'external-nodes/check-sources maxCatalogChecks',
  "Time for which the agent ignores a check's failures because the agent has run out of file descriptors":
    'checks/descriptor-shortage maxShortageMs',
  'Fast checks of external nodes that run at once': 'external-nodes/leader-checks concurrency',
  'Objects in a response of `/v1/declared`': 'http/routes/declared maxObjects',
  'Objects that `import` records for `-prune`, counting all sources together': 'model/import-record maxImportedObjects',
  'Ports of a service': 'model/catalog/ports maxPorts',
  'Name of a port': 'model/catalog/ports maxNameBytes',
  'Region or zone': 'model/catalog/locality maxBytes',
  "Entries in each part of a check's `expect`": 'checks/kinds/http/expect-schema maxEntries',
  "Response body that a check's `expect` compares": 'checks/kinds/http/compare-response maxBodyBytes',
  'Entries in `tags_from_checks`': 'config/complete/tag-checks maxTagChecks',
  'Source of a template': 'lib/go-template/template maxSourceBytes',
  'Nesting of blocks and parentheses': 'lib/go-template/pipeline-parser maxNesting',
  'Nesting of template calls and values': 'lib/go-template/budget maxDepth',
  'Steps of one render; a function call costs a few steps, plus one step for every 8 bytes of data':
    'lib/go-template/budget maxSteps',
  'Steps of one action. The limit is high enough to parse 130 KB of YAML or 1 MB of JSON.':
    'lib/go-template/budget maxActionSteps',
  'Output of a template, and any string in it': 'lib/go-template/budget maxStringBytes',
  'Time of one `regexReplaceAll`': 'consumers/template/functions/regexes maxReplaceMs',
  'Aliases in a YAML value': 'consumers/template/formats/yaml-parse maxAliases',
  'Nesting of a YAML value': 'consumers/template/formats/yaml-parse maxNesting',
  'Argument of a query, `file` or `env`': 'consumers/template/queries/query maxArgumentBytes',
  'Queries of one template': 'consumers/template/renderer maxQueries',
  "Size of the agent's record of what a template was allowed to read. Each entry of a query result takes 5 bytes in the record. The record of its failovers has the same limit.":
    'consumers/template/baseline maxPersistedLength',
  'Checks and commands of templates that run at once': 'consumers/template/commands maxProcesses',
  'On Windows, time that the agent waits to replace a file that another program has open':
    'lib/fs/rename-over maxWaitMs',
  "Output of a template's check or command": 'consumers/template/commands maxOutputBytes',
  'File size for a diff in a plan': 'consumers/template/preview maxDiffBytes',
  'Node name': 'model/catalog/name-limits maxNodeBytes',
  'ID or name of a service or check': 'model/catalog/name-limits maxIdBytes',
  "ID or name of an agent's service": 'model/catalog/name-limits maxServiceIdBytes',
  'Tags of a service': 'model/catalog/entry-limits maxTags',
  'All tags of a service': 'model/catalog/entry-limits maxTagBytes',
  "Size of the tags of an agent's service, multiplied by the number of its checks":
    'model/catalog/entry-limits maxCopiedTagBytes',
  'Data stored by one catalog registration': 'catalog/commands/register maxStoredBytes',
  'Metadata pairs': 'model/catalog/meta-limits pairLimit',
  'Characters of a metadata key': 'model/catalog/meta-limits keyLimit',
  'Metadata value': 'model/catalog/meta-limits valueLimit',
  'Check output in the catalog': 'model/catalog/entry-limits maxOutputBytes',
  "All services and checks registered through an agent's API": 'agent/persistence/entry-log defaultMaxBytes',
  'Key name': 'model/catalog/name-limits maxKvKeyBytes',
  'Operations of a transaction': 'consul-version maxTxnOperations[0]',
  'Operations of a transaction with `consul_version` 1.21': 'consul-version maxTxnOperations[1]',
  "One write to a server's own etcd": 'store/etcd/supervisor/arguments maxRequestBytes',
  'Session TTL': 'catalog/commands/session maxTtl',
  'Lock delay': 'catalog/commands/invalidate-session maxLockDelay',
  "Characters of a template's regular expression": 'model/queries/template maxRegexpLength',
  'Interpolations in a template': 'model/queries/template maxPlaceholders',
  'Characters of a query name that is looked up': 'catalog/queries/lookup maxLookup',
  'Name, payload and filters of an event': 'cluster/events/filters maxEventBytes',
  'Events that an agent lists': 'cluster/events/event-log maxEvents',
  '`exec` jobs that run at once on an agent': 'consumers/exec/remote-exec maxJobs',
  'Output of an `exec` job': 'consumers/exec/job-output maxBytes.total',
  'Rules of a policy': 'policy/rules/read-rules maxRulesBytes',
  'Characters of a policy name': 'policy/object-names maxNameLength.Policy',
  'Characters of a role name': 'policy/object-names maxNameLength.Role',
  'Characters of an auth method name': "policy/object-names maxNameLength['Auth Method']",
  'Name of a service or node identity': 'model/acl/identity-names maxNameBytes',
  'Characters of a description': 'catalog/acl/names maxDescriptionLength',
  'Length of each list of policies, roles or identities in a token or role': 'acl/store/commands/grants maxLinks',
  'Lifetime of a token that expires, unless `consul_version` is 1.21': 'consul-version maxTokenLifetime[0]',
  'Configuration of an auth method': 'policy/auth-config/config-reader maxConfigBytes',
  'Bearer token of a login': 'acl/auth/signature maxTokenBytes',
  'Response of an identity provider': 'acl/auth/fetch maxReplyBytes',
  'Permissions in one authorize request': 'http/routes/acl/authorize maxChecks',
  'Characters of a configuration file': 'config/read/syntax/index sizeLimit',
  'Nesting in a configuration file': 'lib/syntax/syntax-problem depthLimit',
  'Standard input of `validate`': 'cli/config/validate stdinLimit',
  'Part of a file that `/v1/agent/config/file` shows': 'config/redacted-file maxShown',
  'State file in `data_dir`': 'lib/fs/small-files maxFileBytes',
  "Percentage of a server's memory that the uncompressed state of a snapshot to restore may take": 'http/routes/snapshot maxMemoryPercent',
  'One value in a snapshot': 'backup/records maxBytes.value',
  'One record in a snapshot of Consul': 'backup/consul-state maxRecordBytes',
  "Response to a watch's HTTP handler": 'consumers/watch/handler maxResponseBytes',
  'Run time of a watch handler': 'consumers/watch/handler scriptTimeoutMs',
  'Labels (`muster.*` and `SERVICE_*`) and registrator variables of one container':
    'agent/sources/docker/declare maxLabels',
  "Total size of a container's labels and registrator variables": 'agent/sources/docker/declare maxLabelBytes',
  'Services of a container': 'agent/sources/docker/declare maxServices',
  "Size of a container's services as JSON. If several services share a label, the label counts once for each service.":
    'agent/sources/docker/declare maxDefinitionBytes',
  'Regular expressions in `expect`, counting all checks of a container together':
    'agent/sources/docker/declare maxExpressions',
  "Checks of a container's service": 'agent/sources/docker/declare maxChecks',
  'Checks of a container that run at once; the checks in `tags_from_checks` are counted separately':
    'checks/container-limits containerConcurrency',
  "Response headers in a container's HTTP check": 'checks/container-limits containerHeaderBytes',
  "Response body in a container's HTTP check": 'checks/kinds/http/compare-response maxBodyBytes',
  "Response in a container's gRPC check": 'checks/container-limits containerMessageBytes',
  'Services of all containers': 'agent/sources/docker/conflicts maxServices',
  'Response of the engine': 'lib/docker/client maxResponseBytes',
  'Event of the engine': 'agent/sources/docker/engine maxEventLength',
  'Time for a response of the engine': 'agent/sources/docker/engine requestTimeoutMs',
  'File that `${file:PATH}` reads': 'config/read/expand maxFileBytes',
  'Characters that references such as `${NAME}` insert into one file': 'config/read/syntax/index sizeLimit',
  'Answer over TCP': 'dns/wire/truncate maxTcpSize',
  'Addresses that are served over UDP when DNS listens on all addresses': 'dns/udp-wildcard maxSockets',
  'TCP connections': 'dns/tcp defaultLimits.connections',
  'Idle TCP connection': 'dns/tcp defaultLimits.idle',
  'Queries in flight to recursors': 'dns/recursors maxInFlight',
  'Members of a datacenter': 'cluster/membership/leases/heartbeats maxMembers',
  'Time that a node counts as alive without heartbeats': 'model/catalog/health maxAbsenceMs',
  'Time for which nodes without heartbeats count as alive if the servers cannot reach any client agent':
    'cluster/timings maxIsolationHoldMs',
  'Members that a client agent persists': 'cluster/client/known-addresses maxAddresses',
  'Services and checks that a node reports in response to a probe': 'model/catalog/status-report maxReportedEntries',
  'File with the DNS cache of a client agent': 'cluster/client/views/views-file maxViewsFileBytes',
  'Age of the results in the DNS cache file': 'cluster/client/views/views-types maxRestoredAgeMs',
  'Results of prepared queries that a client agent caches for an outage':
    'cluster/client/remote-queries maxCached.entries',
  'Servers of a datacenter': 'cluster/server-messages maxServers',
  'Agents that one forwarded request passes through': 'cluster/rpc/protocol maxHops',
  'Response from a server to a request that the agent itself makes, for example for a watch':
    'cluster/rpc/client maxResponseBytes',
  'Client agents that receive cache updates from one server': 'cluster/client/views/view-hub maxStreams',
  '[Blocking queries](../sizing.md#when-there-are-too-many) that an agent forwards at once; one caller gets at most half':
    'http/limits/watch-limit maxWatches',
  "Percentage of a server's JavaScript heap that open requests from other agents may use. Each request counts as its own size plus 10 KiB.":
    'cluster/rpc/server requestHeapPercent',
  'Services and nodes that a client agent caches for HTTP': 'cluster/client/views/views maxExact.views',
  'Total size of the services and nodes that are cached for HTTP': 'cluster/client/views/views maxExact.bytes',
  'Budget of a client agent for caching services and nodes at their first HTTP read':
    'cluster/client/views/first-reads firstReads.burst',
  'Names that a client agent caches for DNS, for each datacenter': 'cluster/client/views/views maxReduced.views',
  'Prepared queries in flight from a client agent': 'cluster/client/remote-queries maxInFlight',
  'Total size of the data that is cached for DNS, for each datacenter': 'cluster/client/views/views maxReduced.bytes',
  'Total size of the cached results of prepared queries': 'cluster/client/remote-queries maxCached.bytes',
  'Services that an agent caches for the destinations of programs': 'http/routes/agent/destinations maxCached.entries',
  'Total size of the services that are cached for destinations': 'http/routes/agent/destinations maxCached.bytes',
  'Tokens that a client agent caches': 'cluster/client/token-resolver maxCached.entries',
  'Total size of the cached tokens and their rules': 'cluster/client/token-resolver maxCached.bytes',
  'Results that a server updates for one client agent': 'cluster/client/views/view-messages maxViews',
  'Keys in the keyring': 'lib/tls/keyring maxKeys',
  'Join tokens': 'acl/store/commands/join-token maxJoinTokens',
  'Services of a join token': 'model/acl/join-scope maxJoinServices',
  "Lifetime of a server's join token": 'http/routes/acl/join-tokens serverTokenLimits.ttl',
  "Uses of a server's join token": 'http/routes/acl/join-tokens serverTokenLimits.uses',
  'Request to enroll': 'cluster/rpc/enrollment-channel maxRequestBytes',
  'Time for an enrollment request to arrive': 'cluster/rpc/enrollment-channel timeoutMs.request',
  'Attempts per second to enroll at one server with an unknown join token. The limit applies after a burst of 20 attempts.':
    'cluster/enrollment/handler unknownTokenLimit.rate',
  'Enrollments that wait at one server': 'cluster/enrollment/handler maxWaitingEnrollments',
  'Enrolled and removed machines': 'acl/store/commands/enroll maxEnrollments',
  "Requests with `?node=` for which a client agent awaits a server's ACL decision":
    'cluster/decisions/verifier maxChallenges',
  "Services in a server's ACL decision on one request with `?node=`": 'cluster/decisions/messages maxServices',
  'Removed machines that the servers remember': 'acl/store/commands/remove-machine maxRemovedMachines',
  'Addresses contacted from one auto-join lookup': 'auto-join/auto-join maxAddresses',
  'Duration of a request to a cloud provider': 'auto-join/request timeoutMs',
  'Response of a cloud provider': 'auto-join/request maxResponseBytes',
  "Pages of a cloud provider's response": 'auto-join/request maxPages',
  'Duration of an `exec=` program': 'auto-join/exec timeoutMs',
  'Output of an `exec=` program': 'auto-join/exec maxOutputBytes',
}

const units: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  s: 1000,
  min: 60_000,
  h: 3_600_000,
}

function quantity(text: string): number {
  const [, digits = '', unit = ''] = /^([\d,]+) ?(\w*)$/.exec(text) ?? []
  return Number(digits.replaceAll(',', '')) * (units[unit] ?? 1)
}

/** Evaluates the one-line declaration of a constant or a table row, so that the sources need not export it. */
function constant(source: string): unknown {
  const [, file = '', name = '', rest = ''] = /^(\S+) (\w+)(.*)$/.exec(source) ?? []
  const declaration = new RegExp(
    `^(?:(?:export )?const ${name}(?:: \\w+)? = (?:\\(\\): number => )?| +${name}: (?=\\[))(.+?)(?: as const|,)?$`,
    'm',
  )
  const value = declaration.exec(readText(`src/${file}.ts`))?.[1] ?? 'NaN'
  return runInNewContext(`(${value})${rest}`, { milliseconds: Number, hours: (count: number) => count * 3_600_000 })
}

interface SchemaNode {
  readonly properties?: Readonly<Record<string, SchemaNode>>
  readonly default?: string | number
}

const schema = JSON.parse(readText('schemas/agent.schema.json')) as SchemaNode

const defaultOf = (key: string): number =>
  quantity(
    String(key.split('.').reduce<SchemaNode | undefined>((node, part) => node?.properties?.[part], schema)?.default),
  )

const rows = readText('docs/reference/limits.md')
  .split('\n')
  .filter(line => /^\| (?!Limit \||---)/.test(line))
  .map(line => {
    const [, name = '', value = '', key = '', error = ''] = line.split('|').map(cell => cell.trim())
    return { name, value, key: key.replaceAll('`', ''), error }
  })

void t.test('every value in docs/reference/limits.md matches a source constant or a config default', async t => {
  for (const { name, value, key } of rows) {
    const source = sources[name]
    t.equal(quantity(value), source === undefined ? defaultOf(key) : constant(source), name)
    t.not(quantity(value), 0, name)
  }
  t.strictSame(
    Object.keys(sources).filter(name => !rows.some(row => row.name === name)),
    [],
  )
})

void t.test('every error message quoted in docs/reference/limits.md exists in the source', async t => {
  const code = fs
    .readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .map(file => readText(path.join('src', file)).replace(/\$\{[^{}]*\}/g, 'N'))
    .join('\n')
  const messages = rows.flatMap(({ error }) => [...error.matchAll(/`([^`]+)`/g)].map(([, message = '']) => message))
  t.ok(messages.length > 50)
  t.strictSame(
    messages.filter(message => !code.includes(message)),
    [],
  )
})
