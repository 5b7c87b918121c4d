// Builds the smallest valid configuration that sets one key, for tests that try many keys.
import { isObject, type Fields } from '../../src/lib/data/plain-data.js'
import { nodeAt } from '../../src/config/read/keys.js'

const polled = { name: 'c', interval: '10s' }
const handled = { type: 'nodes', args: ['/bin/true'] }
const acl = (declared: Fields): Fields => ({ acl: { enabled: true, declared } })

/** What else a key needs. The first entry that the key starts with applies. */
const contexts: Readonly<Record<string, Fields>> = {
  'check.args': { enable_local_script_checks: true, check: polled },
  'check.shell': { enable_local_script_checks: true, check: { ...polled, docker_container_id: 'db', args: ['ls'] } },
  'check.tls_server_name': { check: { ...polled, tls: 'db:443' } },
  'check.': { check: polled },
  'service.check.': { service: { name: 'web', port: 8080, check: polled } },
  'service.': { service: { name: 'web' } },
  'nodes.': { nodes: [{ name: 'db', address: '192.0.2.1' }] },
  'kv.*.file': { kv: [{ key: 'a' }] },
  'kv.*.key': { kv: [{ value: 'on' }] },
  'kv.': { kv: [{ prefix: 'a/', directory: '.' }] },
  'prepared_queries.': { prepared_queries: [{ name: 'q', service: { service: 'web' } }] },
  'templates.*.source': { templates: [{ destination: 'out' }] },
  'templates.': { templates: [{ contents: 'x', destination: 'out' }] },
  'watches.*.key': { watches: [{ ...handled, type: 'key' }] },
  'watches.*.prefix': { watches: [{ ...handled, type: 'keyprefix' }] },
  'watches.*.http_handler_config': { watches: [{ type: 'nodes', handler_type: 'http' }] },
  'watches.': { watches: [{ type: 'nodes' }] },
  'mirror.': { mirror: { address: 'http://consul:8500' } },
  'acl.declared.tokens.': acl({ tokens: [{ name: 't' }] }),
  'acl.declared.join_tokens.': acl({ join_tokens: [{ name: 't', secret_file: 'token' }] }),
}

function withValue(root: unknown, steps: readonly string[], value: unknown, done: readonly string[] = []): unknown {
  const [step, ...rest] = steps
  if (step === undefined) return value
  const inner = (before: unknown): unknown => withValue(before, rest, value, [...done, step])
  if (step === '*' && nodeAt(done)?.kind === 'list') return [inner(Array.isArray(root) ? root[0] : undefined)]
  const fields = isObject(root) ? root : {}
  const name = step === '*' ? 'other' : step
  return { ...fields, [name]: inner(fields[name]) }
}

/** @param key dotted, with `*` for the element of a list or map */
export const configWith = (key: string, value: unknown): Fields =>
  withValue(Object.entries(contexts).find(([start]) => key.startsWith(start))?.[1], key.split('.'), value) as Fields
