import fs from 'node:fs'
import path from 'node:path'
import { runInNewContext } from 'node:vm'
import t from 'tap'

/**
 * Where each row of docs/reference/limits.md gets its value: `FILE EXPRESSION`, where the expression starts with a
 * constant of that file. A row with a key and no entry here has the key's default. Times are in milliseconds.
 */
const sources: Readonly<Record<string, string>> = {
  'URL and headers': 'config/resolve/http defaultHeaderBytes',
  'URL and headers of a forwarded request': 'rpc/server maxHeaderBytes',
  'Time to send the headers': 'http/serve/listeners timingMs.headers',
  'Time to send a request': 'http/serve/listeners timingMs.request',
  'Idle connection': 'http/serve/listeners timingMs.idle',
  'Pipelined requests on a connection': 'http/serve/answer-order maxInFlight',
  'Request body, unless listed below': 'http/route defaultBodyLimit',
  'Body of a session': 'http/routes/session creationLimit',
  'Body of a prepared query': 'http/routes/query bodyLimit',
  'Body of a login': 'http/routes/acl-login loginLimit',
  'Body of a coordinate update': 'http/routes/coordinate bodyLimit',
  'Nesting of a JSON body': 'http/request/json-excess maxDepth',
  'Values in a JSON body': 'http/request/json-excess maxCommas',
  'Series of `consul_sync_denied`': 'http/routes/agent-metrics maxDeniedSeries',
  'Duration of a profile': 'http/routes/profile maxSeconds*1000',
  'Large responses that clients have not read yet': 'http/answer/unread-answers defaultUnreadLimits.bytes',
  'Time in which a client reads nothing of a large response':
    'http/answer/unread-answers defaultUnreadLimits.timeoutMs',
  '`watch` parameters of a [stream](../finding-services.md#streaming-several-queries)':
    'http/routes/agent-stream maxWatches',
  'Responses held by one stream': 'http/answer/stream-memory maxStreamBytes',
  'Responses held by all streams': 'http/answer/stream-memory maxTotalBytes',
  'Log lines waiting for a `monitor` client': 'http/routes/agent-monitor monitorBacklog.lines',
  'Characters of a filter': 'filter/parse maxExpressionLength',
  'Nesting of a filter': 'filter/parse maxDepth',
  'Characters of all regular expressions in a filter': 'filter/compile maxRegexesLength',
  'Steps of a compiled regular expression': 'common/regex maxSteps',
  'Comparisons on one item': 'filter/meter maxPerItem',
  'CPU time of a filter': 'http/reads/item-filter maxCpuMicros/1000',
  'Node name': 'common/name-limits maxNodeBytes',
  'ID or name of a service or check': 'common/name-limits maxIdBytes',
  "ID or name of an agent's service": 'common/name-limits maxServiceIdBytes',
  'Tags of a service': 'common/entry-limits maxTags',
  'All tags of a service': 'common/entry-limits maxTagBytes',
  "Tags times checks of an agent's service": 'common/entry-limits maxCopiedTagBytes',
  'Data stored by one catalog registration': 'catalog/commands/register maxStoredBytes',
  'Metadata pairs': 'common/meta-limits pairLimit',
  'Characters of a metadata key': 'common/meta-limits keyLimit',
  'Metadata value': 'common/meta-limits valueLimit',
  'Check output in the catalog': 'common/entry-limits maxOutputBytes',
  "All services and checks registered through an agent's API": 'agent/entry-log defaultMaxBytes',
  'Key name': 'catalog/keys maxKvKeyBytes',
  'Operations of a transaction': 'http/request/txn-body maxOps',
  "One write to a server's own etcd": 'etcd/arguments maxRequestBytes',
  'Session TTL': 'catalog/commands/session maxTtl',
  'Lock delay': 'catalog/commands/end-session maxLockDelay',
  "Characters of a template's regular expression": 'catalog/queries/template maxRegexpLength',
  'Interpolations in a template': 'catalog/queries/template maxPlaceholders',
  'Characters of a query name that is looked up': 'catalog/queries/lookup maxLookup',
  'Name, payload and filters of an event': 'cluster/events/filters maxEventBytes',
  'Events that an agent lists': 'cluster/events/event-log maxEvents',
  '`exec` jobs that run at once on an agent': 'exec/remote-exec maxJobs',
  'Output of an `exec` job': 'exec/job-output maxBytes.shown',
  'Rules of a policy': 'acl/rules/read-rules maxRulesBytes',
  'Characters of a policy name': 'acl/object-names maxNameLength.Policy',
  'Characters of a role name': 'acl/object-names maxNameLength.Role',
  'Characters of an auth method name': "acl/object-names maxNameLength['Auth Method']",
  'Name of a service or node identity': 'common/identity-names maxNameBytes',
  'Characters of a description': 'catalog/acl/names maxDescriptionLength',
  'Policies, roles or identities of a token or role, each': 'catalog/commands/acl/grants maxLinks',
  'Lifetime of a token that expires': 'acl/token-life maxTokenLifetime',
  'Configuration of an auth method': 'acl/auth/config-reader maxConfigBytes',
  'Bearer token of a login': 'login/signature maxTokenBytes',
  'Response of an identity provider': 'login/fetch maxReplyBytes',
  'Permissions in one authorize request': 'http/routes/acl-authorize maxQuestions',
  'Characters of a configuration file': 'config/read/syntax/index sizeLimit',
  'Nesting in a configuration file': 'common/syntax/fault depthLimit',
  'Standard input of `validate`': 'cli/commands/validate stdinLimit',
  'Part of a file that `/v1/agent/config/file` shows': 'config/shown-file maxShown',
  'State file in `data_dir`': 'common/small-files maxFileBytes',
  'Snapshot archive to restore': 'http/routes/snapshot archiveLimit',
  'Uncompressed state in a snapshot': 'http/routes/snapshot stateLimit',
  'One value in a snapshot': 'snapshot/records maxBytes.value',
  'One record in a snapshot of Consul': 'snapshot/consul-state maxRecordBytes',
  'Run time of a watch handler': 'watch/handler scriptTimeoutMs',
  'Answer over TCP': 'dns/truncate maxTcpSize',
  'TCP connections': 'dns/tcp defaultLimits.connections',
  'Idle TCP connection': 'dns/tcp defaultLimits.idle',
  'Queries in flight to recursors': 'dns/recursors maxInFlight',
  'Members of a datacenter': 'cluster/membership/heartbeats maxMembers',
  'Servers of a datacenter': 'cluster/server-messages maxServers',
  'Agents that forward one request': 'rpc/protocol maxHops',
  "Response to an agent's own request to a server, as for a watch": 'rpc/client maxResponseBytes',
  'Agents with cached views on one server': 'cluster/remote/views/view-hub maxStreams',
  'Cached views of one agent': 'cluster/remote/views/view-messages maxViews',
  'Keys in the keyring': 'tls/keyring maxKeys',
}

const read = (file: string): string => fs.readFileSync(file, 'utf8')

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

/** Evaluates the one-line declaration of a constant, so that the sources need not export it. */
function constant(source: string): unknown {
  const [, file = '', name = '', rest = ''] = /^(\S+) (\w+)(.*)$/.exec(source) ?? []
  const declaration = new RegExp(
    `^(?:export )?const ${name}(?:: \\w+)? = (?:\\(\\): number => )?(.+?)(?: as const)?$`,
    'm',
  )
  const value = declaration.exec(read(`src/${file}.ts`))?.[1] ?? 'NaN'
  return runInNewContext(`(${value})${rest}`, { milliseconds: Number, hours: (count: number) => count * 3_600_000 })
}

interface SchemaNode {
  readonly properties?: Readonly<Record<string, SchemaNode>>
  readonly default?: string | number
}

const schema = JSON.parse(read('schemas/agent.schema.json')) as SchemaNode

const defaultOf = (key: string): number =>
  quantity(
    String(key.split('.').reduce<SchemaNode | undefined>((node, part) => node?.properties?.[part], schema)?.default),
  )

const rows = read('docs/reference/limits.md')
  .split('\n')
  .filter(line => /^\| (?!Limit \||---)/.test(line))
  .map(line => {
    const [, name = '', value = '', key = '', error = ''] = line.split('|').map(cell => cell.trim())
    return { name, value, key: key.replaceAll('`', ''), error }
  })

void t.test('every value is that of the constant or the default', async t => {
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

void t.test('every quoted error is in the sources', async t => {
  const code = fs
    .readdirSync('src', { recursive: true, encoding: 'utf8' })
    .filter(file => file.endsWith('.ts'))
    .map(file => read(path.join('src', file)).replace(/\$\{[^{}]*\}/g, 'N'))
    .join('\n')
  const messages = rows.flatMap(({ error }) => [...error.matchAll(/`([^`]+)`/g)].map(([, message = '']) => message))
  t.ok(messages.length > 50)
  t.strictSame(
    messages.filter(message => !code.includes(message)),
    [],
  )
})
