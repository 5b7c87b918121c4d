import { lengthError, maxNodeBytes, nodeNameError } from '../../model/catalog/name-limits.js'
import { hasJoinSecret } from '../../model/acl/join-string.js'
import { consulVersionName } from '../../consul-version.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { isUuid } from '../../lib/text/uuid.js'
import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'
import { invalidLocality, validLocality } from '../read/locality.js'
import type { Locality } from '../../model/catalog/locality.js'

/** Resolves this node's datacenter, name, ID, metadata and DNS domains. */
export function resolveIdentity(reader: SettingsReader, hostname: string) {
  const datacenter = datacenterName(reader, 'datacenter')
  return {
    datacenter,
    primaryDatacenter: datacenterName(reader, 'primary_datacenter') || datacenter,
    nodeName: nodeName(reader, hostname),
    /** '' means use the ID in the data directory, or generate one. */
    nodeId: nodeId(reader),
    disableHostNodeId: reader.flag('disable_host_node_id'),
    nodeMeta: nodeMeta(reader),
    consulVersion: consulVersionName(reader.text('consul_version')),
    version: reader.text('version'),
    /** Both strings are empty if none is configured. */
    locality: locality(reader),
    domain: domain(reader, 'domain'),
    /** '' for none. Domains are lowercase, without a trailing dot. */
    altDomain: altDomain(reader, datacenter),
  }
}

function datacenterName(reader: SettingsReader, key: string): string {
  const name = reader.text(key).toLowerCase()
  if (name === '' && key === 'datacenter')
    reader.report(key, {
      code: 'bad-name',
      message: 'datacenter cannot be empty',
      hint: 'omit it to use the default, "dc1"',
    })
  if (!/^[a-z0-9_-]*$/.test(name)) {
    reader.report(key, {
      code: 'bad-name',
      message: `${key} can only contain lowercase alphanumeric, - or _ characters. received: ${quote(name)}`,
    })
  }
  return name
}

function nodeName(reader: SettingsReader, hostname: string): string {
  const name = reader.text('node_name') || hostname
  const error = name === '' ? undefined : nodeNameError(name)
  if (hasJoinSecret(name)) {
    reader.report('node_name', {
      code: 'misplaced-join-token',
      message: '"node_name" is a join token, which every member of the cluster would see',
      hint: 'set node_name to a plain name, and run "muster join TOKEN"',
    })
  } else if (error !== undefined) {
    const long = lengthError('the node name', name, maxNodeBytes) === error
    reader.report(
      'node_name',
      long
        ? { code: 'too-long', message: error, hint: 'set node_name to a shorter one' }
        : { code: 'bad-name', message: error, hint: 'set node_name to a plain name' },
    )
  } else if (name !== '' && !/^[A-Za-z0-9-]{1,63}$/.test(name)) {
    reader.report('node_name', {
      severity: 'warning',
      code: 'not-a-dns-name',
      message: `the node name ${quote(name)} is not discoverable over DNS`,
      hint: 'use letters, digits and "-", at most 63 of them',
    })
  }
  return name
}

function nodeId(reader: SettingsReader): string {
  const id = reader.text('node_id').toLowerCase()
  if (id !== '' && !isUuid(id)) {
    reader.report('node_id', {
      code: 'bad-value',
      message: `"node_id" must be a UUID, found ${quote(id)}`,
      hint: 'omit it to generate one and persist it in the data directory',
    })
  }
  return id
}

function locality(reader: SettingsReader): Locality {
  const written = reader.written('locality')
  const problem = invalidLocality(written)
  if (problem !== undefined) reader.report('locality', problem)
  return validLocality(written) ?? { region: '', zone: '' }
}

const metaPairs = 64
const metaKeyLength = 128
const metaValueLength = 512

function nodeMeta(reader: SettingsReader): Readonly<Record<string, string>> {
  const meta = reader.map('node_meta')
  const pairs = Object.entries(meta)
  if (pairs.length > metaPairs)
    reader.report('node_meta', {
      code: 'too-many',
      message: `"node_meta" may hold ${metaPairs} pairs, found ${pairs.length}`,
    })
  for (const [key, value] of pairs) {
    const report = (message: string, hint: string): void => {
      reader.report(`node_meta.${key}`, { code: 'bad-meta', message, hint })
    }
    if (!/^[A-Za-z0-9_-]+$/.test(key))
      report(`the meta key ${quote(key)} has characters that are not allowed`, 'use letters, digits, "-" and "_"')
    if (key.length > metaKeyLength)
      report(`the meta key ${quote(key)} is longer than ${metaKeyLength} characters`, 'shorten it')
    if (value.length > metaValueLength)
      report(`the meta value of ${quote(key)} is longer than ${metaValueLength} characters`, 'shorten it')
    if (key.startsWith('consul-'))
      report(`the meta key ${quote(key)} begins with "consul-", which is reserved`, 'choose another name')
  }
  return meta
}

function domain(reader: SettingsReader, key: string): string {
  const text = reader.text(key)
  const name = text.toLowerCase().replace(/\.$/, '')
  if (key === 'domain' && name === '')
    reader.report(key, {
      code: 'bad-domain',
      message: 'domain cannot be empty',
      hint: 'omit it to use the default, "consul."',
    })
  if (
    name !== ''
    && (name.length > 253 || !name.split('.').every(label => /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/.test(label)))
  ) {
    reader.report(key, { code: 'bad-domain', message: `${quote(key)} must be a domain name, found ${quote(text)}` })
  }
  return name
}

const keywords = ['service', 'connect', 'node', 'query', 'addr']

function altDomain(reader: SettingsReader, datacenter: string): string {
  const name = domain(reader, 'alt_domain')
  const first = name.split('.')[0] ?? ''
  if (name !== '' && (keywords.includes(first) || first === datacenter)) {
    reader.report('alt_domain', {
      code: 'bad-domain',
      message: `alt_domain cannot start with ${[...keywords, datacenter].join(', ')}: found ${quote(name)}`,
      hint: 'put another label in front',
    })
  }
  return name
}

const levels: Readonly<Record<string, 'trace' | 'debug' | 'info' | 'warn' | 'error'>> = {
  TRACE: 'trace',
  DEBUG: 'debug',
  INFO: 'info',
  WARN: 'warn',
  WARNING: 'warn',
  ERR: 'error',
  ERROR: 'error',
}

export function resolveLog(reader: SettingsReader) {
  const text = reader.text('log_level').toUpperCase()
  const level = levels[text]
  if (level === undefined) {
    const near = nearest(text, Object.keys(levels))
    reader.report('log_level', {
      code: 'not-allowed',
      message: `"log_level" must be TRACE, DEBUG, INFO, WARN or ERR, found ${quote(reader.text('log_level'))}`,
      ...(near === undefined ? {} : { hint: didYouMean(near) }),
    })
  }
  return {
    level: level ?? 'info',
    json: reader.flag('log_json'),
    /** '' for none. */
    file: reader.text('log_file'),
    rotateBytes: reader.number('log_rotate_bytes'),
    rotateDuration: reader.duration('log_rotate_duration'),
    rotateMaxFiles: reader.number('log_rotate_max_files'),
    syslog: reader.flag('enable_syslog'),
    syslogFacility: reader.text('syslog_facility'),
  }
}
