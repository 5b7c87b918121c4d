import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { initializeAcls } from '../../src/acl/store/index.js'
import { Catalog, memberAlive, memberLeft, membersFailed } from '../../src/catalog/index.js'
import {
  agentFlags,
  ConfigSource,
  deployedAmong,
  type LastGoodStore,
  type Settings,
  type Trigger,
} from '../../src/config/index.js'
import { Declarations } from '../../src/declared/index.js'
import { nextTurn } from '../../src/lib/async/next-turn.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { derivedUuid } from '../../src/lib/text/uuid.js'
import { milliseconds } from '../../src/lib/time/duration.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { openMemoryStore, type Store } from '../../src/store/index.js'
import { version } from '../../src/version.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { loadAtOnce } from '../config/at-once.js'

/** Files by path within a server's directory, in which `conf` is loaded. Undefined removes a file or directory. */
export type Files = Readonly<Record<string, unknown>>

export function writeFiles(directory: string, files: Files): void {
  for (const [name, content] of Object.entries(files)) {
    const file = path.join(directory, name)
    fs.mkdirSync(path.dirname(file), { recursive: true })
    if (content === undefined) fs.rmSync(file, { recursive: true, force: true })
    else {
      const bytes = typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content)
      fs.writeFileSync(file, bytes, { mode: 0o600 })
    }
  }
}

/** A server that has only its files and its reconcilers. It reloads when a test writes. */
export class TestServer {
  readonly log = new RecordingLog()
  readonly id: string
  readonly lastGood = new Map<string, string>()
  /** The record of the declaring files in its data directory, by section. */
  readonly declaringFiles = new Map<string, string | undefined>()
  /** The files that the data directory has last valid versions of, for a section without such a record. */
  previousFiles: readonly string[] = []
  /** Its `-config-dir` flags. */
  configDirs = ['conf']
  #source: ConfigSource | undefined
  #declarations: Declarations | undefined

  constructor(
    readonly name: string,
    readonly directory: string,
    readonly datacenter: Datacenter,
  ) {
    this.id = derivedUuid(name)
    fs.mkdirSync(path.join(directory, 'conf'), { recursive: true })
  }

  get declarations(): Declarations {
    if (this.#declarations === undefined) throw new Error(`${this.name} is not running`)
    return this.#declarations
  }

  get settings(): Settings {
    return this.#load(false).settings
  }

  /** Joins without starting the reconcilers. */
  async join(): Promise<void> {
    const { id, name } = this
    const address = '127.0.0.1'
    const ports = { raft: 0, lan: 0, wan: 0 }
    const info = { id, name, address, ports, wanAddress: address, datacenter: 'dc1', build: version, server: true }
    await this.datacenter.catalog.execute(memberAlive({ info, tags: {} }))
  }

  /** With `isWatched`, it notices changes in directories of keys by itself. */
  async start(isWatched = false): Promise<void> {
    const { catalog, clock, references, recursors } = this.datacenter
    await this.join()
    const paths = this.configDirs.map(name => path.join(this.directory, name))
    this.#source = new ConfigSource({
      paths,
      deployed: deployedAmong(paths),
      flags: parseFlags(agentFlags, [`-auto-reload-config=${isWatched}`, ...recursors.map(one => `-recursor=${one}`)]),
      hostname: this.name,
      lastGood: { all: () => [...this.lastGood].map(([file, text]) => ({ path: file, text })), set: () => undefined },
    })
    this.#source.start()
    const store: LastGoodStore = {
      all: () => [...this.declaringFiles].map(([section, text = '']) => ({ path: section, text })),
      set: (section, text) => this.declaringFiles.set(section, text),
    }
    const records = { store, previousFiles: this.previousFiles.map(name => path.join(this.directory, name)) }
    this.#declarations = new Declarations(
      { catalog, clock, records, references, server: this.id, log: this.log },
      this.#load(false),
    )
  }

  stop(): void {
    this.#declarations?.close()
    this.#declarations = undefined
  }

  async fail(): Promise<void> {
    this.stop()
    await this.datacenter.catalog.execute(membersFailed([this.id], milliseconds(3_600_000)))
  }

  async leave(): Promise<void> {
    this.stop()
    await this.datacenter.catalog.execute(memberLeft(this.id, milliseconds(3_600_000)))
  }

  write(files: Files): void {
    writeFiles(this.directory, files)
    this.#declarations?.update(this.#load(true))
  }

  /** Like {@link write}, but as if the server had noticed the change by itself. */
  copy(files: Files): void {
    writeFiles(this.directory, files)
    if (Object.keys(files).some(name => name.startsWith('conf/'))) this.#declarations?.update(this.#load(false))
  }

  /** Loads config files as the watcher does, which also delays deletions. */
  notice(...names: readonly string[]): void {
    this.#declarations?.update(this.#load(false, new Set(names.map(name => path.join(this.directory, name)))))
  }

  /** As `CODE SUBJECT: CAUSE`, with paths relative to its directory. */
  problems(caller = unrestrictedCaller): readonly string[] {
    return this.declarations
      .problems(caller)
      .map(({ code, subject, cause }) => this.#relative(`${code} ${subject}: ${cause}`))
  }

  /** Returns the keys that a reload would change, as `OP KEY`. */
  async plan(files: Files, caller = unrestrictedCaller): Promise<readonly string[]> {
    writeFiles(this.directory, files)
    const { changes } = await this.declarations.plan(this.#load(false), caller)
    return changes.map(({ op, name }) => `${op} ${name}`).sort()
  }

  /** Returns the problems that a reload would report, in the form of {@link problems}. */
  async plannedProblems(files: Files = {}, caller = unrestrictedCaller): Promise<readonly string[]> {
    writeFiles(this.directory, files)
    const { diagnostics } = await this.declarations.plan(this.#load(false), caller)
    return diagnostics.map(({ code, at, message }) => this.#relative(`${code} ${at?.file}:${at?.line}: ${message}`))
  }

  #relative(text: string): string {
    return text.replaceAll(this.directory + path.sep, '').replaceAll(path.sep, '/')
  }

  #load(isExplicit: boolean, changed?: ReadonlySet<string>) {
    const now = this.datacenter.clock.monotonic()
    const trigger: Trigger = changed === undefined ? { cause: 'reload', now } : { cause: 'file-event', changed, now }
    const {
      declared,
      settings,
      files = [],
      diagnostics,
      isDelayed,
    } = (this.#source && loadAtOnce(this.#source, trigger)) ?? {}
    if (declared === undefined || settings === undefined) throw new Error(JSON.stringify(diagnostics))
    return { declared, settings, files, isExplicit, isDelayed }
  }
}

/** Servers that share a catalog and a fake clock. */
export class Datacenter {
  readonly servers: TestServer[] = []
  /** Never queried. Without any, a node with a host name is a problem. */
  recursors = ['192.0.2.53']
  readonly otherDatacenters: string[] = []
  readonly references = {
    isTokenInvalid: (secret: string) => this.catalog.tokens.withSecret(secret) === undefined,
    datacenters: () => this.otherDatacenters,
  }

  constructor(
    readonly directory: string,
    readonly clock: FakeClock,
    readonly catalog: Catalog,
  ) {}

  /** Adds a server that is not running yet. */
  add(files: Files = {}): TestServer {
    const name = `s${this.servers.length + 1}`
    const server = new TestServer(name, path.join(this.directory, name), this)
    server.write(files)
    this.servers.push(server)
    return server
  }

  /** Starts a server and lets it apply its files. */
  async start(files: Files = {}): Promise<TestServer> {
    const server = this.add(files)
    await server.start()
    await this.run()
    return server
  }

  /** Lets time pass. The default is too short for a deletion without a reload. */
  async run(ms = 500): Promise<void> {
    for (let passed = 0; passed <= ms; passed += 250) {
      if (passed > 0) await this.clock.advance(250)
      for (let turn = 0; turn < 60; turn++) await nextTurn()
    }
  }

  /** The KV store. */
  get keys(): Record<string, string> {
    return Object.fromEntries(Array.from(this.catalog.kv.below(''), ({ key, value }) => [key, value.toString()]))
  }
}

export async function openDatacenter(t: Test, wrap = (store: Store): Store => store): Promise<Datacenter> {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: wrap(openMemoryStore({ clock })), clock })
  await catalog.execute(initializeAcls({ now: clock.now() }))
  const datacenter = new Datacenter(temporaryDirectory(t), clock, catalog)
  t.teardown(() => {
    for (const server of datacenter.servers) server.stop()
    catalog.close()
  })
  return datacenter
}

/** A config file that declares these values. */
export const kv = (values: Readonly<Record<string, string>>): Files => ({
  'conf/kv.json': { kv: Object.entries(values).map(([key, value]) => ({ key, value })) },
})
