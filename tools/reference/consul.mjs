// Generates the page of differences from Consul, from the notes and the schemas' aliases and no-effect keys.
import { documentedName } from './configuration.mjs'
import { absentEndpoints, commandNotes, endpointNotes, ownCommands, ownEndpoints, keyNotes } from './consul-notes.mjs'
import { anchor, blocks, code, mergedRows, table } from './markdown.mjs'

const introduction = `# Differences from Consul

muster supports the endpoints, commands and configuration keys of Consul 1.10 through 1.22. Where these releases contradict each other,
[\`consul_version\`](../coming-from-consul.md#choose-a-consul-version) selects the behavior. Anything that this page does not list behaves as in Consul.

**Not supported:** the service mesh (Connect, intentions, proxies, gateways, config entries), cluster peering, and the \`aws-iam\` auth method. Consul Enterprise keys (namespaces, partitions, segments, audit, read
replicas) are accepted but have no effect. Requests that specify a namespace, a partition, a peer or a sameness group are rejected.

**Query parameters:** \`datacenter\` is the long form of \`dc\` under both values of \`consul_version\`. Both also select the datacenter on endpoints of the servers where Consul ignores them, such as \`/v1/catalog/register\`, where they override the body. \`0\` and \`false\` disable \`global\`, \`logjson\` and the \`wan\` of a join, whereas Consul treats them as true. \`replace-existing-checks=1\` is true, whereas Consul treats it as false. If \`node-meta\` gives one key two values, no node matches; Consul uses the last value.

**A URL** must be ASCII. muster rejects a raw letter such as \`é\` with 400, and gives its percent-encoded form.

**A service's port** must be 0 to 65535, or the registration gets status 400. An imported instance with another port gets no SRV record.

**\`dns_config.service_ttl\`** ignores the letter case of its keys. In Consul, a key with a capital letter never matches.

**Unknown fields** in a request body are ignored if they are empty (\`null\`, \`""\`, \`0\`, \`false\`, \`[]\`, or an object of such values), so that newer clients keep working. Consul rejects them. In the \`Definition\` of a catalog check, both ignore any unknown field, except that muster rejects its own \`Expect\` there.

**Web proxies:** Consul follows \`HTTP_PROXY\`, \`HTTPS_PROXY\` and \`NO_PROXY\` in HTTP and gRPC checks and in most of its HTTP clients. muster [follows them](connections.md#web-proxies) only in HTTP checks, only with \`enable_proxy_for_checks\`, and not to a SOCKS proxy.`

const blockingQueries = `## What ends a blocking query

Like Consul 1.10, muster ends a blocking query when an object that the route is about changes. Each program also ends some queries for other changes, usually with the same result and a new index. The table comes from a run of the same changes on both.

| route below \`/v1/\` | both end it for a change of | only Consul also for | only muster also for |
| --- | --- | --- | --- |
| \`catalog/services\` | any instance; with \`node-meta\`, also any node | | any node, with \`filter\` |
| \`catalog/nodes\` | any node | | |
| \`catalog/service/NAME\` | its instances and their nodes | any instance, while the service has none | their checks |
| \`catalog/node/NAME\`, \`catalog/node-services/NAME\` | the node and its instances | | its checks |
| \`health/service/NAME\` | its instances, and their nodes and checks | | |
| \`health/checks/NAME\` | the service's checks; with \`node-meta\`, also their nodes | | with \`node-meta\`, its instances and their nodes' checks |
| \`health/node/NAME\` | the node's checks | | the node and its instances |
| \`health/state/STATE\` | the checks that it lists | other checks | a node that starts or stops matching \`node-meta\` |
| \`kv/KEY\` | the key or its lock; with \`recurse\` or \`keys\`, any key with the prefix | | |
| \`session/...\`, \`event/list\`, \`coordinate/...\` | the objects that it lists | | |
| \`query\`, \`acl/...\` | the objects that it lists | a write that changes nothing | with the ID of a policy or role, any other |
| \`internal/ui/services\` | its result | any instance, node or check | |`

/**
 * @param endpoints the path and reference link of every endpoint
 * @throws Error if a note refers to an endpoint, command or key that does not exist
 */
export function consulPage({ endpoints, commands, schemas }) {
  const keys = ['agent', 'service', 'check', 'watch'].flatMap(part =>
    allKeys(schemas[part], part === 'agent' ? '' : `${part}: `),
  )
  assertKnown('endpoint', Object.keys(endpointNotes), new Set(endpoints.map(({ path }) => path)))
  assertKnown('command', [...ownCommands, ...Object.keys(commandNotes)], new Set(commands.map(({ name }) => name)))
  assertKnown('key', Object.keys(keyNotes), new Set(keys.map(({ name }) => name)))
  return blocks(
    introduction,
    blockingQueries,
    '## Endpoints',
    table(
      ['path', 'difference'],
      [
        ...noteRows(endpointNotes),
        ...Object.entries(absentEndpoints).map(([path, note]) => [code(path), `**not supported**: ${note}`]),
      ],
    ),
    `Only muster has these endpoints: ${ownLinks(endpoints).join(', ')}.`,
    '## Commands',
    table(['command', 'difference'], noteRows(commandNotes)),
    `Only muster has these commands: ${ownCommands.map(name => `[${code(name)}](command-line.md${anchor(name)})`).join(', ')}.`,
    '## Configuration keys',
    table(['key', 'difference'], noteRows(keyNotes)),
    '### Aliases',
    'Each key on the left is an older or alternative name of the key on the right.',
    table(
      ['key', 'alias of'],
      keys
        .filter(({ key }) => key['x-alias-of'] !== undefined)
        .map(({ name, key }) => [name, key['x-alias-of']])
        .map(([alias, target]) =>
          alias === documentedName(target) ? [target, alias] : [alias, documentedName(target)],
        )
        .map(names => names.map(code)),
    ),
    '### Keys without effect',
    'The agent accepts these keys and logs a warning that explains why they have no effect.',
    table(['reason', 'keys'], withoutEffect(keys)),
  )
}

function assertKnown(what, noted, known) {
  const unknown = noted.find(name => !known.has(name))
  if (unknown !== undefined)
    throw new Error(`tools/reference/consul-notes.mjs has a note on ${unknown}, which is not a known ${what}`)
}

const noteRows = notes => mergedRows(Object.entries(notes).map(([name, note]) => [code(name), note]))

/** Links each path to its first operation. */
const ownLinks = endpoints =>
  ownEndpoints.flatMap(own => {
    const found = endpoints.filter(
      ({ path }) => path === own || (own.endsWith('*') && path.startsWith(own.slice(0, -1))),
    )
    if (found.length === 0)
      throw new Error(`tools/reference/consul-notes.mjs names ${own}, which is not a known endpoint`)
    return found
      .filter((one, at) => found.findIndex(({ path }) => path === one.path) === at)
      .map(({ path, link }) => `[${code(path)}](${link})`)
  })

/** Returns every key with its full name, without descending into keys that have no effect. */
const allKeys = ({ properties = {} }, prefix) =>
  Object.entries(properties).flatMap(([name, key]) => [
    { name: `${prefix}${name}`, key },
    ...(key['x-effect'] === 'none' ? [] : allKeys(key, `${prefix}${name}.`)),
  ])

/** One row for each reason. */
function withoutEffect(keys) {
  const byReason = new Map()
  for (const { name, key } of keys) {
    if (key['x-effect'] !== 'none') continue
    const reason = key['x-effect-note']
    byReason.set(reason, [...(byReason.get(reason) ?? []), code(name)])
  }
  return [...byReason].map(([reason, names]) => [reason, names.join(' ')])
}
