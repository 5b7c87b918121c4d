// Generates the HTTP API reference from the route definitions and recorded requests and responses.
import { examplesOf } from './exchanges.mjs'
import { anchor, blocks, code, fenced, listed, table } from './markdown.mjs'

/** Pages and their path prefixes. An endpoint belongs to the first page that matches. */
const areas = [
  ['http/agent.md', 'Agent', ['/v1/agent/']],
  ['http/catalog.md', 'Catalog', ['/v1/catalog/', '/v1/changes', '/v1/coordinate/']],
  ['http/health.md', 'Health', ['/v1/health/']],
  ['http/keys.md', 'KV store, sessions and transactions', ['/v1/kv/', '/v1/session/', '/v1/txn', '/v1/declared/']],
  ['http/queries-and-events.md', 'Prepared queries and events', ['/v1/query', '/v1/event/']],
  ['http/access-control.md', 'ACLs', ['/v1/acl/', '/v1/internal/acl/']],
  ['http/servers.md', 'Servers and snapshots', ['/v1/operator/', '/v1/status/', '/v1/snapshot']],
  ['http/page.md', 'Web UI, metrics and profiles', ['/']],
]

/** Pages with their endpoints. */
function pagesOf(routes) {
  const pages = areas.map(([file, title, prefixes]) => ({ file, title, prefixes, entries: [] }))
  for (const entry of entriesOf(routes))
    pages.find(({ prefixes }) => prefixes.some(prefix => entry.path.startsWith(prefix))).entries.push(entry)
  return pages
}

/** Returns every endpoint with its link in the reference. */
export const endpointsOf = routes =>
  pagesOf(routes).flatMap(({ file, entries }) =>
    entries.map(({ path, operation: { summary } }) => ({
      path,
      link: `${file}${anchor(summary)}`,
    })),
  )

/**
 * Returns the pages by name.
 * @param routes all endpoints
 * @param parameters shared parameters, by group
 * @param recorded the arguments of `examplesOf`
 */
export function httpPages({ routes, parameters, ...recorded }) {
  const exampleOf = examplesOf(recorded)
  const pages = pagesOf(routes)
  return {
    'http-api.md': overview(pages, parameters),
    ...Object.fromEntries(pages.map(page => [page.file, areaPage(page, parameters, exampleOf)])),
  }
}

/** Returns one entry per operation. Methods with the same summary share an entry. */
const entriesOf = routes =>
  routes.flatMap(route =>
    [['', route], ...Object.entries(route.suffixes ?? {})].flatMap(([ending, endpoint]) => {
      const methods = ['GET', 'POST', 'PUT', 'DELETE'].filter(method => endpoint[method] !== undefined)
      return [...new Set(methods.map(method => endpoint[method].summary))].map(summary => {
        const same = methods.filter(method => endpoint[method].summary === summary)
        return { path: `${route.path}${ending}`, methods: same, endpoint, operation: endpoint[same[0]] }
      })
    }),
  )

const request = ({ methods, path }) => methods.map(method => code(`${method} ${path}`)).join(', ')

const overview = (pages, { common, waiting, freshness, cached, filter, nodeMeta, near }) =>
  blocks(
    `# HTTP API

muster implements the HTTP API of Consul 1.10 through 1.22 and adds some endpoints; see the [differences](consul.md). This reference shows the responses of the default [\`consul_version\`](../coming-from-consul.md#choose-a-consul-version). Every agent serves the API, by default on port 8500. In a path, \`*\` is a name, an ID
or a key. Request and response bodies are JSON unless noted, with field names such as \`NodeName\` and \`ID\`. An example shows only the response if its request is just the method and the path. In the response to a read, an example shows only the first entry of each list. The endpoints under \`/v1/internal\` serve the web UI and other servers, and their responses are not shown.`,
    `## Common parameters

Send an ACL token in the \`X-Consul-Token\` header or as \`Authorization: Bearer\`. Permissions use the same notation as the CLI: \`service:read\` is the permission to
read services, granted by [ACL rules](../acls.md). List endpoints omit entries that the token cannot read, and then set \`X-Consul-Results-Filtered-By-ACLs\`. A request without a token never gets that header. It gets \`X-Muster-Results-May-Be-Filtered\` whenever its rules do not cover every possible entry. Some endpoints under \`/v1/agent\` also accept the agent's [local credential](../operations.md#operate-an-agent-without-a-token) in \`X-Muster-Local-Credential\`.

Endpoints that accept \`dc\` are served by the servers. Use \`dc\` to send the request to another datacenter. These endpoints also accept the long form \`datacenter\`, which takes precedence. Endpoints that accept \`node\` apply to one agent and are forwarded to that node's agent.
All other endpoints apply to the agent that receives the request.`,
    parameterTable(common),
    `With \`settled\`, a request never sees the catalog without the receiving agent's own services. It waits up to 5 seconds for a starting agent, and otherwise
fails with 503, as it does while the agent leaves. If a leave begins meanwhile, the connection is closed. \`muster template\` uses it.`,
    `## Errors

An error response has a one-line text body, and the \`X-Muster-Hint\` header suggests a fix. Where Consul has the same error, the text is Consul's. The endpoints share these statuses:`,
    table(
      ['status', 'meaning'],
      [
        [
          '400',
          'the path lacks a name or ID, or a parameter or the body is invalid. Examples are a body with another ID than the path, `stale` together with `consistent`, and the Consul Enterprise parameters `ns` and `partition`',
        ],
        ['401', '`ACL support disabled`: an ACL endpoint was called while ACLs are disabled'],
        [
          '403',
          '`Permission denied`: the token lacks a permission; `ACL not found`: the token does not exist; `Access is restricted`: blocked by `http_config.allow_write_http_from`; `Endpoint is blocked by agent configuration`: blocked by `http_config.block_endpoints`',
        ],
        ['404', 'the endpoint or the requested object does not exist'],
        ['405', 'unsupported method; the `Allow` header lists the supported ones'],
        ['409', 'a file declares the object, the object is mirrored from Consul, or it has changed since your read'],
        ['413', 'the body is too large'],
        ['429', 'a [limit](limits.md) on connections or requests is reached'],
        [
          '500',
          '`No path to datacenter`, `No cluster leader` and other failures; also invalid input for which Consul returns 500. Examples are a missing name in an ACL object, an ID that is not a UUID, and a reference to an ACL object that does not exist',
        ],
        ['503', 'the agent has not loaded its catalog yet'],
      ],
    ),
    `## Blocking queries

Responses include an \`X-Consul-Index\` header. Pass its value as \`index\` in the next request, which then blocks until the result changes or \`wait\` expires. Repeat this
to watch for changes without polling. If the index decreases, start again without \`index\`.

An index means something only within one cluster's history. After a restore, a rebuild or the move from Consul, a program may send an index that the cluster has not reached. That request blocks too, and ends when its result next changes. If the result changed between the previous response and this request, the program learns of that only at the next change, or when \`wait\` expires.`,
    parameterTable(Object.fromEntries(Object.entries(waiting).filter(([name]) => freshness[name] === undefined))),
    `## Consistency modes

By default, a response reflects every write that was acknowledged before the request. The following parameters change that. An endpoint that supports consistency modes accepts all of them except \`cached\`, which is listed separately for each endpoint.`,
    parameterTable({ ...freshness, ...cached }),
    `## Filtering and sorting

Each endpoint lists which of these parameters it supports.`,
    parameterTable({ ...filter, ...nodeMeta, ...near }),
    '## Endpoints',
    'Each path links to its first method, and its other methods follow on the same page.',
    pages.map(pathIndex),
  )

/** Lists the paths of a page in alphabetical order. */
function pathIndex({ file, title, entries }) {
  const paths = [...new Set(entries.map(({ path }) => path))].sort()
  const linkTo = path => {
    const { operation } = entries.find(entry => entry.path === path)
    return `[${code(path)}](${file}${anchor(operation.summary)})`
  }
  return blocks(`### ${title}`, paths.map(linkTo).join(', '))
}

const parameterTable = parameters =>
  table(
    ['parameter', 'description'],
    Object.entries(parameters).map(([name, meaning]) => [code(name), meaning]),
  )

const isInternal = path => path.startsWith('/v1/internal/')

function areaPage({ title, entries }, parameters, exampleOf) {
  const summaries = entries.map(({ operation }) => operation.summary)
  const duplicate = summaries.find((summary, at) => summaries.indexOf(summary) !== at)
  if (duplicate !== undefined)
    throw new Error(`two endpoints of the page "${title}" have the same summary: ${duplicate}`)
  const examples = entries.map(({ path, endpoint, methods }) => {
    const example = exampleOf(endpoint, methods[0])
    return example && isInternal(path) ? { ...example, response: undefined } : example
  })
  const firstSummaryWith = example =>
    summaries[examples.findIndex(other => other?.response?.shape === example?.response?.shape)]
  const page = {
    acceptsDc: entries.every(({ endpoint }) => endpoint.accepts === 'forwarded'),
    parameters: frequentParameters(entries, parameters),
  }
  return blocks(
    `# ${title}`,
    'See the [API overview](../http-api.md) for authentication, errors and blocking queries.',
    page.acceptsDc && 'Every endpoint of this page supports [`dc`](../http-api.md#common-parameters).',
    Object.keys(page.parameters).length > 0
      && blocks('Several endpoints support the following parameters:', parameterTable(page.parameters)),
    entries.map((entry, at) => section(entry, parameters, page, examples[at], firstSummaryWith(examples[at]))),
  )
}

/** A parameter that this many endpoints of a page accept with the same meaning is described once. */
const manyEndpoints = 4

/** Returns the parameters of an operation that the overview does not describe. */
function ownParameters({ parameters = {} }, { waiting, cached, filter, nodeMeta, near }) {
  const shared = { ...waiting, ...cached, ...filter, ...nodeMeta, ...near }
  return Object.entries(parameters).filter(([name, text]) => shared[name] !== text)
}

function frequentParameters(entries, groups) {
  const all = entries.flatMap(({ operation }) => ownParameters(operation, groups))
  const count = ([name, text]) => all.filter(other => other[0] === name && other[1] === text).length
  return Object.fromEntries(all.filter(parameter => count(parameter) >= manyEndpoints))
}

/**
 * @param page what the head of the page says about all of its endpoints
 * @param model the summary of the page's first endpoint whose example response has the same shape
 */
function section({ methods, path, endpoint, operation }, groups, page, example, model) {
  const { summary, details, body, parameters = {} } = operation
  const { waiting } = groups
  const isOnPage = ([name, text]) => page.parameters[name] === text
  const own = ownParameters(operation, groups)
  const described = own.filter(parameter => !isOnPage(parameter))
  const features = [
    ...sharedFeatures(path, endpoint, parameters, groups, page),
    ...own.filter(isOnPage).map(([name]) => code(name)),
  ]
  if (parameters.index === waiting.index && example?.hasIndex === false)
    throw new Error(`${path} is documented as a blocking query, but its recorded response has no X-Consul-Index`)
  return blocks(
    `## ${summary}`,
    request({ methods, path }),
    details,
    [
      `- Required ACLs: ${requiredAcls(operation)}.`,
      ...(features.length === 0 ? [] : [`- Supports ${listed(features)}.`]),
      ...(body === undefined ? [] : [`- Body: ${body}`]),
    ].join('\n'),
    described.length > 0 && parameterTable(Object.fromEntries(described)),
    example && !repeatsEndpoint(example, methods[0], path) && fenced('http', example.request),
    example?.response && responseBlock(example.response, summary, model),
  )
}

/** Whether the request has only the method and the path, which the section has already shown. */
const repeatsEndpoint = ({ request, response }, method, path) =>
  response !== undefined && request === `${method} ${path}`

/** A response with this many lines is shown only once on a page. */
const longResponseLines = 6

function responseBlock({ language, text }, summary, model) {
  const isRepeated = model !== summary && text.split('\n').length >= longResponseLines
  return isRepeated
    ? `The response has the same fields as that of [${model}](${anchor(model)}).`
    : fenced(language, text)
}

/**
 * Returns links to the shared parameters that an endpoint accepts.
 * @throws Error if it accepts only some parameters of a feature, because the feature's name would then mislead
 */
function sharedFeatures(path, endpoint, parameters, { waiting, freshness, cached, filter, nodeMeta, near }, page) {
  const link = (text, fragment) => `[${text}](../http-api.md#${fragment})`
  const accepted = group => Object.keys(group).filter(name => parameters[name] === group[name])
  const feature = (group, text) => {
    const count = accepted(group).length
    if (count > 0 && count < Object.keys(group).length) throw new Error(`${path} supports ${text} only in part`)
    return count > 0 && link(text, text.replace(' ', '-'))
  }
  return [
    feature({ index: waiting.index, wait: waiting.wait }, 'blocking queries'),
    feature(freshness, 'consistency modes'),
    ...accepted(cached).map(name => link(code(name), 'consistency-modes')),
    ...accepted({ ...filter, ...nodeMeta, ...near }).map(name => link(code(name), 'filtering-and-sorting')),
    endpoint.accepts === 'forwarded' && !page.acceptsDc && link(code('dc'), 'common-parameters'),
    endpoint.accepts === 'own-node' && !endpoint.servesExternalNodes && link(code('node'), 'common-parameters'),
  ].filter(Boolean)
}

function requiredAcls({ requires, filtersBy }) {
  const needed =
    requires === 'nothing' ? 'none' : (requires.checkedByHandler ?? code(`${requires.resource}:${requires.access}`))
  if (filtersBy === 'nothing') return needed
  const seen = filtersBy.filter(one => one !== 'secrets').map(one => code(`${one}:read`))
  return `${needed}; results are filtered by ${listed(seen)}`
}
