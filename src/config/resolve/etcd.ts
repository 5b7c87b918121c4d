import { quote } from '../read/key-diagnostic.js'
import { isHostPort } from './cluster.js'
import type { SettingsReader } from './settings-reader.js'

const key = (name: string): string => `store.etcd.${name}`

const externalKeys = ['ca_file', 'cert_file', 'key_file', 'user', 'password']

/** Keys that apply only to the etcd that the agent runs itself. */
const managedKeys = ['program', 'quota']

export function resolveEtcd(reader: SettingsReader) {
  const endpoints = reader.list(key('endpoints'))
  const text = (name: string): string => reader.text(key(name))
  endpoints.forEach((endpoint, i) => {
    checkEndpoint(reader, `${key('endpoints')}[${i}]`, endpoint)
  })
  checkPairs(reader, endpoints)
  for (const name of endpoints.length > 0 ? managedKeys : externalKeys) {
    if (reader.written(key(name)) === undefined) continue
    const message =
      endpoints.length > 0
        ? `${quote(key(name))} is ignored: with "store.etcd.endpoints" the agent runs no etcd of its own`
        : `${quote(key(name))} is ignored: it applies to an external etcd, and "store.etcd.endpoints" is not set`
    reader.report(key(name), { severity: 'warning', code: 'ignored-key', message })
  }
  if (text('program') === '')
    reader.report(key('program'), {
      code: 'bad-value',
      message: '"store.etcd.program" cannot be empty',
      hint: 'omit it to use the default, "etcd"',
    })
  return {
    /** `http(s)://host:port`; empty unless `engine` is `external`. */
    endpoints,
    /** Prepended to every key, so that several clusters can share one etcd. */
    prefix: text('prefix'),
    caFile: text('ca_file'),
    certFile: text('cert_file'),
    keyFile: text('key_file'),
    user: text('user'),
    password: typeof reader.written(key('password')) === 'string' ? String(reader.written(key('password'))) : '',
    /** The etcd executable that a server runs. A bare name is looked up on PATH. */
    program: text('program'),
    /** The size of the agent's own etcd at which applications' writes are rejected, in bytes. */
    quotaBytes: reader.number(key('quota')),
  }
}

function checkEndpoint(reader: SettingsReader, entryKey: string, endpoint: string): void {
  const [, scheme, rest = ''] = /^(https?):\/\/(.*?)\/?$/.exec(endpoint) ?? []
  if (rest.includes('@')) {
    reader.report(entryKey, {
      code: 'bad-address',
      message: 'an etcd endpoint must not contain a user or password',
      hint: 'write them into "store.etcd.user" and "store.etcd.password"',
    })
  } else if (scheme === undefined || !/:\d+$/.test(rest) || !isHostPort(rest)) {
    reader.report(entryKey, {
      code: 'bad-address',
      message: `an etcd endpoint must be http(s)://host:port, found ${quote(endpoint)}`,
      hint: 'write e.g. "http://10.0.0.5:2379"',
    })
  }
}

function checkPairs(reader: SettingsReader, endpoints: readonly string[]): void {
  for (const [one, other] of [
    ['cert_file', 'key_file'],
    ['key_file', 'cert_file'],
    ['user', 'password'],
    ['password', 'user'],
  ] as const) {
    if (reader.text(key(one)) === '' || reader.text(key(other)) !== '') continue
    reader.report(key(one), {
      code: 'missing-key',
      message: `"store.etcd.${one}" needs "store.etcd.${other}" as well`,
      hint: `add "${other}"`,
    })
  }
  if (reader.text(key('password')) !== '' && endpoints.some(endpoint => endpoint.startsWith('http:'))) {
    reader.report(key('password'), {
      severity: 'warning',
      code: 'plain-password',
      message: 'the etcd password is sent in plaintext',
      hint: 'use an https:// endpoint',
    })
  }
}
