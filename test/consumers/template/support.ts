import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { completeTemplate, type DeclaredTemplate } from '../../../src/config/index.js'
import type { TemplateStatus } from '../../../src/model/consumers/templates.js'
import { Templates, type TemplateApiResponse, type TemplateApi } from '../../../src/consumers/template/index.js'
import type { WrittenTemplate } from '../../../src/generated/types.js'
import { commandClock } from '../../../src/lib/async/clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** An API in memory with blocking queries. Paths that are not set respond with 404. */
class FakeApi {
  /** The paths with an open blocking request. */
  readonly blocked = new Map<() => void, string>()
  readonly #responses = new Map<string, TemplateApiResponse>()
  #index = 1

  set(target: string, body: unknown, more: Partial<TemplateApiResponse> = {}): void {
    const text = typeof body === 'string' ? body : JSON.stringify(body)
    this.#responses.set(target, { status: 200, index: String(++this.#index), body: text, ...more })
    for (const [wake, waiting] of this.blocked) if (waiting === target) wake()
  }

  setKey(key: string, value: string | Buffer): void {
    this.set(`/v1/kv/${key}`, [{ Key: key, Value: Buffer.from(value).toString('base64') }])
  }

  readonly get: TemplateApi = async (request, _token, signal) => {
    const [, target = request, index] = /^(.*)[?&]index=(\d+)&wait=5m$/.exec(request) ?? []
    const current = (): TemplateApiResponse => this.#responses.get(target) ?? { status: 404, index: '1', body: '' }
    if (current().index === index)
      await new Promise<void>(resolve => {
        const wake = (): void => {
          this.blocked.delete(wake)
          signal.removeEventListener('abort', wake)
          resolve()
        }
        this.blocked.set(wake, target)
        signal.addEventListener('abort', wake)
      })
    signal.throwIfAborted()
    return current()
  }
}

type Written = Omit<WrittenTemplate, 'destination'>

/** Templates that write into a temporary directory, where their commands also find `$DIR`. */
export class Rig {
  readonly api = new FakeApi()
  readonly log = new RecordingLog()
  readonly directory: string
  readonly #options: Partial<ConstructorParameters<typeof Templates>[0]>
  templates: Templates

  constructor(t: Test, options: Partial<ConstructorParameters<typeof Templates>[0]> = {}) {
    this.directory = temporaryDirectory(t)
    this.#options = options
    this.templates = this.#start()
    t.teardown(() => this.templates.close())
  }

  path(name: string): string {
    return path.join(this.directory, name)
  }

  /** Returns a file's text, or undefined if it does not exist. */
  read(name: string): string | undefined {
    return fs.existsSync(this.path(name)) ? fs.readFileSync(this.path(name), 'utf8') : undefined
  }

  declared(templates: Readonly<Record<string, Written>>): ReadonlyMap<string, DeclaredTemplate> {
    return new Map(
      Object.entries(templates).map(([name, written]) => {
        const { definition, problems } = completeTemplate({ ...written, destination: this.path(name) })
        if (definition === undefined) throw new Error(problems[0]?.message)
        return [definition.destination, { definition, origin: { file: 'test.hcl', line: 1, column: 1 } }]
      }),
    )
  }

  declare(templates: Readonly<Record<string, Written>>): void {
    this.templates.update(this.declared(templates))
  }

  async restart(): Promise<void> {
    await this.templates.close()
    this.templates = this.#start()
  }

  holds(name: string, text: string): Promise<unknown> {
    return until(`${name} holds ${JSON.stringify(text)}`, () => this.read(name) === text, 30_000)
  }

  /** Waits until a template's status satisfies a condition. */
  status(name: string, holds: (status: TemplateStatus) => boolean): Promise<TemplateStatus> {
    const probe = (): TemplateStatus | undefined => {
      const status = this.templates.statusOf(this.path(name))
      return status !== undefined && holds(status) ? status : undefined
    }
    return until(`${name} has the status ${holds.toString()}`, probe, 30_000)
  }

  #start(): Templates {
    return new Templates({
      api: this.api.get,
      clock: commandClock,
      log: this.log,
      env: { PATH: process.env.PATH, DIR: this.directory, STAGE: 'test', EMPTY: '' },
      nodeName: 'a',
      watchesSources: true,
      retry: { min: 10, max: 10, attempts: 3 },
      onEvent: () => undefined,
      howToAccept: () => 'reload',
      ...this.#options,
    })
  }
}

/** An entry of `/v1/health/service`. */
export const instance = (node: string, id: string, service: object = {}, ...checks: readonly object[]) => ({
  Node: { Node: node, Address: `10.0.0.${node.charCodeAt(0) - 96}` },
  Service: { ID: id, Service: 'web', Port: 80, Weights: { Passing: 1, Warning: 1 }, ...service },
  Checks: checks,
})
