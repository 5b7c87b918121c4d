/** Turns the model of a repository into its files. */
import {
  aliasTarget,
  closedPort,
  externalNode,
  hosts,
  localService,
  ofType,
  stablePort,
  type BadFile,
  type Check,
  type Directory,
  type Key,
  type Repository,
  type Service,
  type Template,
  type Watch,
} from './repository.js'

/** The addresses of the external node, and of the targets that never fail. */
export interface Addresses {
  readonly external: string
  readonly stable: string
}

/**
 * Each agent runs in the root directory of its machine. As on real machines, one absolute path therefore names another
 * file on each of them.
 */
export const machineRoot = '/proc/self/cwd'
export const deployDirectory = 'etc/muster-deploy'

const pathOf = (directory: Directory): string => (directory === 'common' ? directory : `hosts/${directory}`)

const badFiles: Readonly<Record<BadFile['defect'], readonly [name: string, content: object]>> = {
  'invalid': ['typo.json5', { service: { name: 'typo', prot: 80 } }],
  'not read': ['unread.jsn', { service: { name: 'unread' } }],
  'needs a restart': ['proxy.json5', { enable_proxy_for_checks: true }],
  'conflicts with a local file': ['conflict.json5', { service: { name: localService, port: 873 } }],
}

/** Returns the contents by path. */
export function filesOf(repository: Repository, addresses: Addresses): ReadonlyMap<string, string> {
  return new Tree(addresses).write(repository)
}

class Tree {
  readonly #addresses: Addresses
  readonly #files = new Map<string, string>()
  readonly #configs = new Map<string, Record<string, unknown>>()

  constructor(addresses: Addresses) {
    this.#addresses = addresses
  }

  write(repository: Repository): ReadonlyMap<string, string> {
    this.#configs.set('common/agent.json5', { enable_local_script_checks: true })
    for (const host of hosts) this.#configs.set(`hosts/${host}/empty.json5`, {})
    for (const one of repository) {
      const file = `${pathOf(one.directory)}/${one.file}`
      if (one.type === 'service' && one.isExternal !== true) this.#append(file, 'services', this.#service(one))
      if (one.type === 'node check') this.#append(file, 'checks', { name: one.name, ...this.#check(one.check, one) })
      if (one.type === 'template') this.#append(file, 'templates', this.#template(one))
      if (one.type === 'watch') this.#append(file, 'watches', this.#watch(one))
      if (one.type === 'key') this.#append(file, 'kv', this.#key(one))
      if (one.type === 'settings') this.#configs.set(file, settings(one.name, one.version))
      if (one.type === 'bad file') {
        const [name, content] = badFiles[one.defect]
        this.#configs.set(`${pathOf(one.directory)}/${name}`, { ...content })
      }
    }
    const external = ofType(repository, 'service').filter(({ isExternal }) => isExternal)
    if (external[0] !== undefined)
      this.#append(`${pathOf(external[0].directory)}/${external[0].file}`, 'nodes', {
        name: externalNode,
        address: this.#addresses.external,
        services: external.map(service => this.#service(service)),
      })
    for (const [file, config] of this.#configs) this.#files.set(file, `${JSON.stringify(config, null, 2)}\n`)
    return this.#files
  }

  #append(file: string, key: string, entry: object): void {
    const config = this.#configs.get(file) ?? {}
    this.#configs.set(file, { ...config, [key]: [...((config[key] ?? []) as object[]), entry] })
  }

  /** Adds a file that is not configuration, and returns its path on a machine. */
  #attach(file: string, content: string): string {
    this.#files.set(file, content)
    return `${machineRoot}/${deployDirectory}/${file}`
  }

  #service(service: Service): object {
    const { name, id, port, tags, checks, tagCheck } = service
    return {
      name,
      id,
      port,
      tags,
      checks: checks.map(check => this.#check(check, service)),
      tags_from_checks: tagCheck && { primary: this.#check(tagCheck, service) },
    }
  }

  #check(check: Check, owner: Pick<Service, 'name' | 'directory'>): object {
    return { id: check.id, ...this.#target(check, owner), ...check.options }
  }

  #target({ kind, target, script, isBroken = false }: Check, owner: Pick<Service, 'name' | 'directory'>): object {
    if (script !== undefined) {
      const test = { application: `-e up/${owner.name}`, primary: `-e up/${owner.name} -a -e primary`, stable: '-d up' }
      const text = `#!/bin/sh\n# Version ${script.version}\n${script.isBroken ? 'tset' : 'test'} ${test[target]} || exit 2\n`
      const directory = script.isShared ? 'common/scripts' : pathOf(owner.directory)
      const file = this.#attach(`${directory}/${script.name}.sh`, text)
      return { args: [isBroken ? `/missing${file}` : file] }
    }
    if (kind === 'ttl') return { ttl: '1m' }
    if (kind === 'alias') return { alias_service: isBroken ? 'unknown' : aliasTarget }
    const { stable } = this.#addresses
    if (kind === 'http') {
      const origin = target === 'stable' ? `http://${stable}:${stablePort}` : ''
      return { http: `${origin}/${target === 'primary' ? 'primary' : 'health'}${isBroken ? '-typo' : ''}` }
    }
    const isRelative = target !== 'stable' && !isBroken
    return {
      [kind]: isRelative || `${stable}:${isBroken ? closedPort : stablePort}`,
      ...(kind === 'h2ping' && { h2ping_use_tls: false }),
      ...(kind === 'tls' && { tls_skip_verify: true }),
    }
  }

  #template({ name, directory, key, version, defect, hasSource, hasCheck, hasWait }: Template): object {
    const action = `{{ ${defect === 'syntax error' ? 'kye' : 'key'} "${defect === 'missing key' ? 'unknown' : key}" }}`
    const text = `# Version ${version}\n${defect === 'rejected output' ? 'szie' : 'size'} ${action}\n`
    return {
      ...(hasSource ? { source: this.#attach(`${pathOf(directory)}/${name}.ctmpl`, text) } : { contents: text }),
      destination: `${machineRoot}/rendered/${name}.conf`,
      command: [defect === 'failing command' ? 'false' : 'true'],
      ...(hasCheck && { check: ['grep', '-qx', 'size [0-9]*'] }),
      ...(hasWait && { wait: '2s:10s' }),
    }
  }

  #watch({ name, query, handler, version, defect }: Watch): object {
    if (handler === 'http') {
      const origin = `http://${this.#addresses.stable}:${defect === 'missing handler' ? closedPort : stablePort}`
      const path = `${origin}/${defect === 'failing handler' ? 'unknown' : 'health'}?watch=${name}&version=${version}`
      return { ...query, handler_type: 'http', http_handler_config: { path } }
    }
    const programs = { 'missing handler': `${machineRoot}/unknown`, 'failing handler': 'false', 'none': 'true' }
    return { ...query, args: [programs[defect ?? 'none'], name, String(version)] }
  }

  #key({ name, directory, value, isInFile }: Key): object {
    if (!isInFile) return { key: name, value }
    this.#attach(`${pathOf(directory)}/keys/${name}`, value)
    return { key: name, file: `keys/${name}` }
  }
}

const settings = (name: string, version: number): Record<string, unknown> =>
  name === 'node-meta'
    ? { node_meta: { rack: `r${version}` } }
    : { dns_config: { service_ttl: { '*': `${1 + (version % 60)}s` } } }
