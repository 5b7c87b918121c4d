import { PassThrough } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { readContainer } from '../../../src/agent/sources/docker/container.js'
import type { DockerEngine } from '../../../src/agent/sources/docker/engine.js'
import { writtenService } from './entries.js'
import type { StepOf } from './steps.js'

export interface FakeContainer extends Pick<StepOf<'run-container'>, 'service' | 'health'> {
  readonly id: string
  readonly name: string
  /** Counts the starts of all containers. Undefined while it is stopped. */
  readonly started: number | undefined
}

/** A container engine in memory. */
export class FakeEngine {
  /** The running containers as the agent has last inspected them, by ID. Each inspection makes a new object. */
  inspected: ReadonlyMap<string, FakeContainer> = new Map()
  readonly #byName = new Map<string, FakeContainer>()
  #events: PassThrough | undefined
  #starts = 0

  get running(): readonly FakeContainer[] {
    return [...this.#byName.values()].filter(({ started }) => started !== undefined)
  }

  readonly connect: typeof DockerEngine.connect = (endpoint, signal) => {
    const events = (this.#events = new PassThrough({ objectMode: true }))
    signal.addEventListener('abort', () => events.end())
    this.inspected = new Map()
    return Promise.resolve({
      endpoint,
      signal,
      prefix: '/v1.44',
      events: () => Promise.resolve(events),
      // Like a real request, it takes a turn of the loop, so its result never arrives between two queued reloads.
      list: () => setImmediate(new Map(this.running.map(({ id, started }) => [id, String(started)]))),
      inspect: id => Promise.resolve(this.#inspect(id)),
    })
  }

  apply(step: StepOf<'run-container' | 'container'>): void {
    const name = step.container
    const before = this.#byName.get(name)
    const started = ++this.#starts
    if (step.do === 'run-container')
      this.#byName.set(name, { id: `${name}-${started}`, name, service: step.service, health: step.health, started })
    else if (before === undefined || step.action === 'remove') this.#byName.delete(name)
    else this.#byName.set(name, { ...before, started: step.action === 'start' ? started : undefined })
    if (step.event === 'lost') return
    const after = this.#byName.get(name)
    if (before !== undefined) this.#events?.write({ id: before.id, action: 'die', at: Infinity })
    if (after?.started !== undefined) this.#events?.write({ id: after.id, action: 'start', at: Infinity })
  }

  #inspect(id: string): Awaited<ReturnType<DockerEngine['inspect']>> {
    const found = [...this.#byName.values()].find(container => container.id === id)
    const others = [...this.inspected].filter(([other]) => other !== id)
    this.inspected = new Map(found?.started === undefined ? others : [...others, [id, { ...found }]])
    if (found === undefined) return null
    const { name, service, health, started } = found
    return readContainer(id, {
      Name: `/${name}`,
      Config: {
        Labels: { 'muster.service': JSON.stringify(writtenService(service)) },
        ...(health && { Healthcheck: { Test: ['CMD', 'true'] } }),
      },
      HostConfig: { NetworkMode: 'host' },
      State: {
        Status: started === undefined ? 'exited' : 'running',
        StartedAt: new Date(started ?? 0).toISOString(),
        ...(health && { Health: { Status: health } }),
      },
    })
  }
}
