// Which settings are paths, prefixes and addresses, and where a file sets them.
import { configKeys, type KeyNode } from '../../generated/keys.js'
import { isObject, type Fields } from '../../lib/data/plain-data.js'
import { findKey, nodeAt, type Path } from './keys.js'

const tlsBlocks = ['', 'tls.defaults.', 'tls.https.', 'tls.internal_rpc.']

/**
 * The settings of each form. `*` stands for an element of a list or map. A key of `check` or `service` also applies
 * wherever else a check or service is written. Settings whose own validation reports every wrong form are not listed.
 */
const keysByForm = {
  file: [
    ...[...tlsBlocks, 'store.etcd.'].flatMap(block => ['ca_file', 'cert_file', 'key_file'].map(key => block + key)),
    'acl.declared.join_tokens.*.secret_file',
    'acl.declared.tokens.*.secret_file',
    'check.shell',
    'join_token_file',
    'kv.*.file',
    'mirror.ca_file',
    'pid_file',
    'service.socket_path',
    'store.etcd.program',
    'templates.*.destination',
    'templates.*.source',
  ],
  /** A path that may end in a slash. */
  path: [
    ...tlsBlocks.map(block => `${block}ca_path`),
    'data_dir',
    'kv.*.directory',
    'log_file',
    'snapshots.directory',
    'templates.*.sandbox_path',
    'ui_config.dir',
  ],
  /** A program and its arguments. */
  args: ['check.args', 'watches.*.args'],
  /** A line for the shell, or a list of a program and at least one argument. */
  command: ['templates.*.check', 'templates.*.command', 'templates.*.exec.command', 'watches.*.handler'],
  join: ['retry_join.*', 'retry_join_wan.*'],
  listener: ['addresses.http', 'addresses.https'],
  dockerHost: ['sources.docker.host'],
  host: ['tagged_addresses.*'],
  /** Consul accepts any text for these. */
  address: ['nodes.*.address', 'nodes.*.tagged_addresses.*', 'service.address', 'service.tagged_addresses.*.address'],
  serverName: ['check.tls_server_name', 'server_name', 'tls.server_name'],
  hostPort: [
    'check.h2ping',
    'check.tcp',
    'check.tls',
    'check.udp',
    'telemetry.dogstatsd_addr',
    'telemetry.statsd_address',
  ],
  grpcTarget: ['check.grpc'],
  url: ['check.http', 'mirror.address', 'watches.*.http_handler_config.path'],
  endpointPrefix: ['http_config.block_endpoints.*'],
  keyPrefix: ['change_log.key_prefixes.*', 'mirror.kv_exclude.*', 'mirror.kv_prefixes.*'],
  declaredKey: ['kv.*.key'],
  declaredPrefix: ['kv.*.prefix'],
  watchedKey: ['watches.*.key'],
  watchedPrefix: ['watches.*.prefix'],
  namePrefix: ['prepared_queries.*.name', 'store.etcd.prefix'],
  metricsPrefix: ['telemetry.metrics_prefix'],
  /** The locality of the node may be spread over several files, so it is validated once they are merged. */
  locality: ['service.locality'],
} as const

export type ValueForm = keyof typeof keysByForm

const forms: ReadonlyMap<KeyNode | undefined, ValueForm> = new Map(
  (Object.keys(keysByForm) as ValueForm[]).flatMap(form =>
    keysByForm[form].map(key => [nodeAt(key.split('.')), form] as const),
  ),
)

export const formOf = (node: KeyNode): ValueForm | undefined => forms.get(node)

export interface FormValue {
  readonly form: ValueForm
  readonly path: Path
  /** May not match the schema. */
  readonly value: unknown
  /** The object that has the key. */
  readonly parent: Fields
}

/** Lists the values of a normalized config that have a form. */
export function formValues(config: object): readonly FormValue[] {
  const found: FormValue[] = []
  const path: (string | number)[] = []
  const visit = (value: unknown, node: KeyNode | undefined, parent: Fields): void => {
    if (node === undefined) return
    const form = formOf(node)
    if (form !== undefined) found.push({ form, path: [...path], value, parent })
    else if (typeof value === 'object' && value !== null)
      for (const [key, member] of Object.entries(value)) {
        path.push(Array.isArray(value) ? Number(key) : key)
        visit(member, findKey(node, key)?.node ?? node.item, isObject(value) ? value : parent)
        path.pop()
      }
  }
  visit(config, configKeys, {})
  return found
}
