/** Turns the model of a repository into its files. */
import type { File, Files } from './disks.js'
import {
  aliasTarget,
  closedPort,
  externalNode,
  hostsOf,
  isRole,
  localService,
  ofType,
  pathOf,
  restartSetting,
  roles,
  stablePort,
  type BadFile,
  type Check,
  type Directory,
  type Host,
  type Key,
  type Repository,
  type Script,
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

const badFiles: Readonly<Record<BadFile['defect'], readonly [name: string, content: object] | undefined>> = {
  'invalid': ['typo.json5', { service: { name: 'typo', prot: 80 } }],
  'dangling link': undefined,
  'path of a common file': ['agent.json5', {}],
  'conflicts with a local file': ['conflict.json5', { service: { name: localService, port: 873 } }],
}

/** Returns the files of a commit, before any is replaced by a link. */
export function filesOf(repository: Repository, addresses: Addresses): Files {
  return new Tree(addresses).write(repository)
}

/** Returns the files that a host gets. */
export function filesOn(host: Host, repository: Repository, addresses: Addresses): Files {
  const directories = ['common' as const, ...roles, host].filter(one => hostsOf(one, repository).includes(host))
  const files = [...filesOf(repository, addresses)].filter(([name]) =>
    directories.some(directory => name.startsWith(`${pathOf(directory)}/`)),
  )
  return new Map(files.map(([name, file]) => [pathOnHost(name), file]))
}

const pathOnHost = (name: string): string => name.replace(/^roles\/\w+/, 'common')

/** The files of a role end up in `common`, so they have names of their own. */
const fileIn = (directory: Directory, name: string): string =>
  `${pathOf(directory)}/${isRole(directory) ? `${directory}-` : ''}${name}`

class Tree {
  readonly #addresses: Addresses
  readonly #files = new Map<string, File>()
  readonly #configs = new Map<string, Record<string, unknown>>()

  constructor(addresses: Addresses) {
    this.#addresses = addresses
  }

  write(repository: Repository): Files {
    this.#configs.set('common/agent.json5', { enable_local_script_checks: true })
    for (const one of repository) {
      const file = fileIn(one.directory, one.file)
      if (one.type === 'service' && one.isExternal !== true) this.#append(file, 'services', this.#service(one))
      if (one.type === 'node check') this.#append(file, 'checks', { name: one.name, ...this.#check(one.check, one) })
      if (one.type === 'template') this.#append(file, 'templates', this.#template(one))
      if (one.type === 'watch') this.#append(file, 'watches', this.#watch(one))
      if (one.type === 'key') this.#append(file, 'kv', this.#key(one))
      if (one.type === 'settings') this.#configs.set(file, settings(one.name, one.version))
      if (one.type === 'document') this.#attach(file, `Version ${one.version}\n`, one.isExecutable)
      if (one.type === 'placeholder') this.#configs.set(file, {})
      if (one.type === 'fleet file') this.#configs.set('deploy.json5', { roles: one.roles })
      const bad = one.type === 'bad file' ? badFiles[one.defect] : undefined
      if (bad !== undefined) this.#configs.set(`${pathOf(one.directory)}/${bad[0]}`, { ...bad[1] })
    }
    const external = ofType(repository, 'service').filter(({ isExternal }) => isExternal)
    if (external[0] !== undefined)
      this.#append(`${pathOf(external[0].directory)}/${external[0].file}`, 'nodes', {
        name: externalNode,
        address: this.#addresses.external,
        services: external.map(service => this.#service(service)),
      })
    for (const [file, config] of this.#configs) this.#attach(file, `${JSON.stringify(config, null, 2)}\n`)
    return this.#files
  }

  #append(file: string, key: string, entry: object): void {
    const config = this.#configs.get(file) ?? {}
    this.#configs.set(file, { ...config, [key]: [...((config[key] ?? []) as object[]), entry] })
  }

  /** Adds a file, and returns its path on a machine. */
  #attach(file: string, content: string, isExecutable = false): string {
    this.#files.set(file, { content, isExecutable })
    return `${machineRoot}/${deployDirectory}/${pathOnHost(file)}`
  }

  #script({ name, isShared, hasHelper, version, defect }: Script, test: string, owner: Directory): string {
    const directory = isShared ? 'common/scripts' : pathOf(owner)
    const text = `#!/bin/sh\n# Version ${version}\n${defect === 'typo' ? 'tset' : 'test'} ${test} || exit 2\n`
    const file = `${directory}/${hasHelper ? `lib/helpers/${name}` : `${name}.sh`}`
    const path = this.#attach(
      file,
      defect === 'CRLF' ? text.replaceAll('\n', '\r\n') : text,
      defect !== 'no executable bit',
    )
    if (defect === 'no file') this.#files.delete(file)
    return hasHelper ? this.#attach(`${directory}/${name}.sh`, `#!/bin/sh\n${path} || exit 2\n`, true) : path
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
      const file = this.#script(script, test[target], owner.directory)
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

function settings(name: string, version: number): Record<string, unknown> {
  if (name === restartSetting) return { default_query_time: `${200 + (version % 400)}s` }
  if (name === 'node-meta') return { node_meta: { rack: `r${version}` } }
  return { dns_config: { service_ttl: { '*': `${1 + (version % 60)}s` } } }
}

/** The settings in these files that apply only at a start. */
export const startSettingsIn = (files: Files): string | undefined =>
  [...files].find(([name]) => name.endsWith(`${restartSetting}.json5`))?.[1].content
