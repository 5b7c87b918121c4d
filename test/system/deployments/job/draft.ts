import {
  agentServices,
  aliasTarget,
  checksIn,
  externalServices,
  hasFleetFile,
  networkKinds,
  ofType,
  permanentHosts,
  portsOf,
  roles,
  server,
  type Check,
  type CheckKind,
  type Definition,
  type Directory,
  type Document,
  type FleetFile,
  type Key,
  type Repository,
  type Service,
  type Template,
  type Watch,
} from './repository.js'

/** Thrown if there is nothing to choose from. The caller draws something else. */
export class NoChoice extends Error {}

export class Choices {
  readonly #random: () => number
  #serial = 0

  constructor(random: () => number) {
    this.#random = random
  }

  chance(probability: number): boolean {
    return this.#random() < probability
  }

  pick<const Item>(items: readonly Item[]): Item {
    if (items.length === 0) throw new NoChoice()
    return items[Math.floor(this.#random() * items.length)] as Item
  }

  /** Returns a number that no earlier call has returned. */
  serial(): number {
    return ++this.#serial
  }
}

export const fileNames = ['a.json5', 'b.json5', 'c.json']

/** Each role always has a permanent host. The roles may overlap. */
const rolePatterns = {
  front: [['client*'], ['client1', 'client3'], ['*1'], ['*']],
  back: [['server*'], ['client2', 'server1'], ['client2', 'client3']],
} as const

/** A copy of a repository that an edit changes, and the random parts that it can add. */
export class Draft {
  definitions: Definition[]
  readonly choices: Choices

  constructor(repository: Repository, choices: Choices) {
    this.definitions = structuredClone([...repository])
    this.choices = choices
  }

  /** Picks a definition, and returns it with its copies on other hosts. */
  copies<Type extends Definition['type']>(
    type: Type,
    accepts: (one: Extract<Definition, { type: Type }>) => boolean = () => true,
  ): Extract<Definition, { type: Type }>[] {
    const candidates = ofType(this.definitions, type).filter(one => one.name !== aliasTarget && accepts(one))
    const { name } = this.choices.pick(candidates)
    return candidates.filter(one => one.name === name)
  }

  /** Picks a service, and returns either all of its copies or one. */
  services(accepts?: (one: Service) => boolean): Service[] {
    const copies = this.copies('service', accepts)
    return this.choices.chance(0.8) ? copies : [this.choices.pick(copies)]
  }

  /** Picks a check of a service, and returns it from each copy that has it at the same position. */
  checks(accepts: (check: Check) => boolean, services = this.services(one => one.checks.some(accepts))): Check[] {
    const { checks } = this.choices.pick(services)
    const position = checks.indexOf(this.choices.pick(checks.filter(accepts)))
    return services.flatMap(service => service.checks[position] ?? []).filter(accepts)
  }

  /** Picks a script, and returns it from every check that runs it. */
  scripts(accepts: (check: Check) => boolean) {
    const scripts = checksIn(this.definitions)
      .filter(accepts)
      .map(({ script }) => script)
      .filter(script => script !== undefined)
    const { name } = this.choices.pick(scripts)
    return scripts.filter(script => script.name === name)
  }

  unusedName(names: readonly string[]): string {
    return this.choices.pick(names.filter(name => !this.definitions.some(one => one.name === name)))
  }

  /** Adds a definition to its directory. If that is a host's, another host may get a copy. Returns all copies. */
  add<One extends Definition>(definition: One): One[] {
    const other = this.choices.pick(permanentHosts)
    const isOnOneHost = permanentHosts.some(host => host === definition.directory)
    const isCopied = isOnOneHost && other !== definition.directory && this.choices.chance(0.6)
    const copies = isCopied ? [definition, { ...structuredClone(definition), directory: other }] : [definition]
    this.definitions.push(...copies)
    return copies
  }

  remove(removed: readonly Definition[]): void {
    this.definitions = this.definitions.filter(one => !removed.includes(one))
  }

  location(): Pick<Definition, 'directory' | 'file'> {
    const directories: Directory[] = ['common', ...permanentHosts, ...(hasFleetFile(this.definitions) ? roles : [])]
    return { directory: this.choices.pick(directories), file: this.choices.pick(fileNames) }
  }

  newService(): Service {
    const name = this.unusedName(agentServices)
    const service: Service = { type: 'service', name, ...this.location(), port: portsOf(name)[0], tags: [], checks: [] }
    if (this.choices.chance(0.1)) return service
    const kind = this.choices.pick([...networkKinds, 'script', 'script', 'ttl', 'ttl', 'alias'])
    return { ...service, checks: [kind === 'ttl' ? this.ttlCheck(`service:${name}`) : this.check(kind)] }
  }

  newExternalService(): Service {
    const name = this.unusedName(externalServices)
    const checks = [this.check(this.choices.pick(networkKinds))]
    const port = portsOf(name)[0]
    return { type: 'service', isExternal: true, name, directory: server, file: 'c.json', port, tags: [], checks }
  }

  /**
   * A check of an application notices a failure within seconds. Only a stable target gets a daily check or a high
   * threshold, because no job could tell an unnoticed failure from the harm of its commit.
   */
  check(kind: Exclude<CheckKind, 'ttl'>, target: Check['target'] = 'application'): Check {
    const { choices } = this
    const name = `check-${choices.serial()}`
    if (kind === 'alias') return { kind, target, options: {} }
    const options = {
      application: [
        { interval: '1s' },
        { interval: '2s' },
        { interval: '1s', status: 'passing' },
        { interval: '1s', failures_before_critical: 3 },
        { interval: '1s', success_before_passing: 2 },
      ],
      primary: [{ interval: '2s', timeout: '2s' }],
      stable: [
        { interval: '24h', status: 'passing' },
        { interval: '24h' },
        { interval: '30s' },
        { interval: '2s', status: 'passing', failures_before_critical: 1000 },
      ],
    } as const
    return {
      kind,
      target,
      ...(target !== 'primary' && choices.chance(0.3) && { id: name }),
      ...(kind === 'script' && {
        script: { name, isShared: choices.chance(0.5), hasHelper: choices.chance(0.4), version: 0 },
      }),
      options: choices.pick<Check['options']>(options[target]),
    }
  }

  polledCheck(target: Check['target'] = this.choices.pick(['application', 'stable'])): Check {
    return this.check(this.choices.pick([...networkKinds, 'script', 'script', 'script']), target)
  }

  ttlCheck(reportedId: string): Check {
    const options = this.choices.pick<Check['options']>([{}, { status: 'passing' }])
    return { kind: 'ttl', target: 'application', reportedId, options }
  }

  newNodeCheck() {
    const name = this.unusedName(['disk', 'clock'])
    const check = { ...this.polledCheck('stable'), id: name }
    return { type: 'node check', name, ...this.location(), check } as const
  }

  newTemplate(key = this.choices.pick(ofType(this.definitions, 'key')).name): Template {
    const { choices } = this
    return {
      type: 'template',
      name: this.unusedName(['proxy', 'pooler', 'firewall']),
      ...this.location(),
      key,
      hasSource: choices.chance(0.4),
      hasCheck: choices.chance(0.7),
      hasWait: choices.chance(0.6),
      version: choices.serial(),
    }
  }

  newWatch(): Watch {
    const { choices } = this
    const query = choices.pick<Watch['query']>([
      { type: 'services' },
      { type: 'nodes' },
      { type: 'service', service: choices.pick(agentServices) },
      { type: 'keyprefix', prefix: 'pool' },
    ])
    const name = this.unusedName(['notify', 'audit'])
    return { type: 'watch', name, ...this.location(), query, handler: choices.pick(['script', 'http']), version: 0 }
  }

  newDocument(): Document {
    const name = this.unusedName(['README.md', 'old.jsn', 'tools/package.json'])
    const version = this.choices.serial()
    return { type: 'document', name, ...this.location(), file: name, version, isExecutable: this.choices.chance(0.3) }
  }

  newFleetFile(): FleetFile {
    const patterns = { front: this.choices.pick(rolePatterns.front), back: this.choices.pick(rolePatterns.back) }
    return { type: 'fleet file', name: 'deploy.json5', directory: 'common', file: '', roles: patterns }
  }

  newKey(): Key {
    const { choices } = this
    const name = this.unusedName(['pool', 'limit', 'quota'])
    const value = String(choices.serial())
    return { type: 'key', name, directory: server, file: choices.pick(fileNames), isInFile: choices.chance(0.4), value }
  }
}
