import t from 'tap'
import { validateText } from '../../src/config/index.js'
import { formOf } from '../../src/config/read/value-forms.js'
import { checkKeys, configKeys, type KeyNode } from '../../src/generated/keys.js'
import { configWith } from './example-configs.js'

const words = (text: string): readonly string[] => text.trim().split(/\s+/)

/** Paths, prefixes and addresses whose own validation reports every wrong form. */
const validated = words(`
  service.address service.tagged_addresses.*.address nodes.*.address nodes.*.tagged_addresses.*
  bind_addr client_addr addresses.dns serf_lan serf_wan advertise_addr advertise_addr_wan
  advertise_addr_ipv4 advertise_addr_ipv6 advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
  recursors.* start_join.* start_join_wan.* store.etcd.endpoints.* domain alt_domain ui_config.content_path
  http_config.allowed_hosts.* http_config.allow_write_http_from.* serf_lan_allowed_cidrs.* serf_wan_allowed_cidrs.*
  acl.declared.join_tokens.*.node_prefix
`)

/** The last keys of the settings that are no path, prefix or address, such as names, secrets and free text. */
const otherKeys = words(`
  $schema accessor_id agent agent_master alias_node alias_service allowlist auth_method bind_name blacklist body
  config_file_service_registration contents custom datacenter datacenters default denylist description display_name dns
  docker_container_id dogstatsd_tags encrypt expires filter function_denylist group header headers id ignore_check_ids
  kill_signal left_delimiter master meta method mode name near node_id node_identities node_meta node_name notes
  os_service password perms policies primary_datacenter regexp region reload_signal replication response_headers
  right_delimiter roles rules selector serve_critical service service_id service_identities service_meta services
  status tag tags
  templated_policies tls_cipher_suites tls_ecdh_curves tls_min_version token ttl user value version wait whitelist zone
`)

/** The settings that take any string and have an effect. The keys of checks and services are listed once. */
function stringSettings(): ReadonlyMap<string, KeyNode> {
  const settings = new Map<string, KeyNode>()
  const seen = new Set<KeyNode>()
  const visit = (node: KeyNode, path: readonly string[]): void => {
    if (seen.has(node) || node.noEffect !== undefined || node.aliasOf !== undefined) return
    seen.add(node)
    const isText = node.types.includes('string') && node.values === undefined && node.format === undefined
    if (isText || formOf(node) !== undefined) settings.set(path.join('.'), node)
    if (formOf(node) !== undefined) return
    for (const [key, child] of Object.entries(node.keys ?? {})) visit(child, [...path, key])
    if (node.item !== undefined) visit(node.item, [...path, '*'])
  }
  visit(checkKeys, ['check'])
  visit(configKeys, [])
  return settings
}

t.test('every string setting has a form in value-forms.ts, or is listed in this test', t => {
  const unlisted = [...stringSettings()].filter(
    ([key, node]) =>
      formOf(node) === undefined
      && !validated.includes(key)
      && !otherKeys.includes(key.split('.').findLast(step => step !== '*') ?? ''),
  )
  t.strictSame(
    unlisted.map(([key]) => key),
    [],
  )
  t.end()
})

/** Whether a value gets a diagnostic about its form. */
const isReported = (key: string, value: unknown): boolean =>
  validateText('a.json', JSON.stringify(configWith(key, value)), 'json').diagnostics.some(({ code }) =>
    /^(?:(?:suspicious|unusable)-value|dns-address|bad-(?:address|cidr|domain|url|value))$/.test(code),
  )

t.test('a setting without a form reports a URL, a home directory, a wildcard and a variable by itself', t => {
  for (const key of validated)
    for (const value of ['s3://bucket/a', '~/a', '*', '$NAME', '${NAME}'])
      t.ok(isReported(key, value), `${key}: ${value}`)
  t.end()
})

t.test('every setting with a form reports a variable that is not expanded', t => {
  for (const [key, node] of stringSettings()) {
    const form = formOf(node)
    // A watch's handler always runs in a shell.
    if (form === undefined || form === 'locality' || key === 'watches.*.handler') continue
    t.ok(isReported(key, form === 'args' || form === 'command' ? ['${NAME}', 'a'] : '${NAME}'), key)
  }
  t.end()
})
