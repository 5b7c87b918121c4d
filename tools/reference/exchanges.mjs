// Groups recorded requests and responses by operation.

/** Replaces the IDs that vary between runs. */
const id = '8f246b77-f3e1-ff88-5b48-8ec93abf3e05'
const secretId = 'e7a3c1d2-0b5f-4c8e-9d61-2f4b7a905c13'

/** The placeholders that recordings use for varying values, each with a sample value. */
const placeholders = [
  ['"<index>"', '41'],
  ['<index>', '41'],
  ['"<port serf_lan>"', '8301'],
  ['"<port server>"', '8300'],
  ['<port server>', '8300'],
  ['<port stub-keys>', '8301'],
  ['<time>', '2026-03-02T09:41:07Z'],
  ['<version>', '1.10.0'],
  ['<hash>', 'c2bafcd1d81bd5b7'],
  ['<any>', '...'],
  ['${dir}/conf', '/etc/muster'],
  ['<dir>/conf', '/etc/muster'],
  ['<dir>/data', '/var/lib/muster'],
]

/** Preferred length of an example response, in characters. */
const goodLength = 300

/** Longer strings, such as keys and signed tokens, are truncated. */
const longestText = 160

/**
 * Returns a function that finds the example for an endpoint and method.
 * @param examples recorded examples, each with `http` and `expect`; the first one for an operation is used
 * @param recordings other recordings; the best one is used if an operation has no example
 * @param endpointAt returns the endpoint at a path, or undefined
 */
export function examplesOf({ examples, recordings, endpointAt }) {
  const [shown, others] = [examples, recordings].map(steps => byEndpoint(steps, endpointAt))
  return (endpoint, method) => {
    const of = known => (known.get(endpoint) ?? []).filter(({ http }) => (http.method ?? 'GET') === method)
    const successful = steps => steps.filter(({ expect }) => expect.status < 300)
    return exampleText(successful(of(shown))[0] ?? bestOf(successful(of(others))))
  }
}

function byEndpoint(steps, endpointAt) {
  const found = new Map()
  for (const step of steps) {
    if (step.http === undefined || step.expect === undefined) continue
    const endpoint = endpointAt(step.http.path.replace(/\?.*/, ''))
    found.set(endpoint, [...(found.get(endpoint) ?? []), step])
  }
  return found
}

const lengthOf = value => (value === undefined ? 0 : JSON.stringify(value).length)

/** Picks the shortest and simplest of the recordings that were not made as examples. */
function bestOf(all) {
  const cost = ({ http, expect, ignore }) =>
    (ignore === undefined ? 0 : 1000)
    + Math.abs(lengthOf(expect.body) - goodLength)
    + (http.path.includes('?') ? 150 : 0)
    + lengthOf(http.body) / 2
    + (http.headers === undefined ? 0 : 50)
    + (lengthOf(expect.body) < 5 ? 500 : 0)
    + (/<any>|elements>|<hidden>/.test(JSON.stringify(expect.body ?? '')) ? 2000 : 0)
  return all.map(one => ({ one, cost: cost(one) })).sort((a, b) => a.cost - b.cost)[0]?.one
}

const exampleText = step =>
  step && {
    request: requestText(step.http),
    response: responseText(isRead(step.http) ? withFirstEntries(step.expect.body) : step.expect.body),
    hasIndex: step.expect.headers?.['x-consul-index'] !== undefined,
  }

const isRead = ({ method = 'GET' }) => method === 'GET'

/** Shortens each list of objects to its first entry, since the others have the same fields. */
function withFirstEntries(value) {
  if (value === null || typeof value !== 'object') return value
  if (!Array.isArray(value))
    return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withFirstEntries(field)]))
  return typeof value[0] === 'object' ? [withFirstEntries(value[0])] : value
}

function requestText({ method = 'GET', path, body }) {
  const sent = body === undefined ? '' : `\n\n${typeof body === 'string' ? body : formatJson(body)}`
  return realistic(`${method} ${path}${sent}`)
}

/** Formats the body as JSON if possible, otherwise as text. Returns undefined if there is no body. */
function responseText(body) {
  if (body === undefined || body === '') return undefined
  return typeof body === 'string'
    ? { language: 'text', text: realistic(body), shape: body }
    : { language: 'json', text: realistic(formatJson(body)), shape: shapeOf(body) }
}

/** Returns a string that is equal for two JSON values if they have the same fields and the same nesting. */
function shapeOf(value) {
  if (value === null || typeof value !== 'object') return ''
  if (Array.isArray(value)) return `[${[...new Set(value.map(shapeOf))].join()}]`
  const fields = Object.entries(value).map(([name, field]) => `${name}:${shapeOf(field)}`)
  return `{${fields.sort().join()}}`
}

/** Replaces placeholders with sample numbers, IDs and times. */
function realistic(text) {
  let shown = text
  for (const [written, example] of placeholders) shown = shown.replaceAll(written, example)
  return shown
    .replaceAll(/("SecretID": )"<\w+>"/g, `$1"${secretId}"`)
    .replaceAll(/\$\{port\.[^}]*\}/g, '8301')
    .replaceAll(/\$\{\w+\}|<[a-zA-Z]\w*>/g, id)
}

/** Formats JSON, keeping short values on one line. */
function formatJson(value, indent = '') {
  const inline = onOneLine(value)
  if (value === null || typeof value !== 'object' || indent.length + inline.length <= 100) return inline
  const deeper = `${indent}  `
  const lines = Array.isArray(value)
    ? value.map(one => formatJson(one, deeper))
    : Object.entries(value).map(([name, one]) => `${JSON.stringify(name)}: ${formatJson(one, deeper)}`)
  const [open, close] = Array.isArray(value) ? '[]' : '{}'
  return `${open}\n${lines.map(line => `${deeper}${line}`).join(',\n')}\n${indent}${close}`
}

function onOneLine(value) {
  if (typeof value === 'string') return JSON.stringify(shortened(value))
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(onOneLine).join(', ')}]`
  const members = Object.entries(value).map(([name, one]) => `${JSON.stringify(name)}: ${onOneLine(one)}`)
  return members.length === 0 ? '{}' : `{ ${members.join(', ')} }`
}

const shortened = text => (text.length > longestText ? `${text.slice(0, longestText / 2)}...` : text)
