import fs from 'node:fs'
import type { Test } from 'tap'
import { until } from '../../../support/until.js'
import { editByHand } from './disks.js'
import { filesOn } from './files.js'
import { Fleet } from './fleet.js'
import { harmsOf, initialConditions, instancesOf, presentHosts, servedNames, type Deployed } from './health.js'
import { Job } from './job.js'
import { Lookups } from './lookups.js'
import { assertSettled } from './oracle.js'
import { byHost, spare, type Host, type Repository } from './repository.js'
import { Runs } from './runs.js'
import type { Step } from './steps.js'

/** Runs the steps on a new fleet. It goes on after a violation, unless the fleet no longer matches the model. */
export async function checkSteps(t: Test, steps: readonly Step[]): Promise<void> {
  const fleet = await Fleet.start(t)
  const lookups = new Lookups(fleet)
  const run = new Run(fleet, await Job.create(fleet), lookups)
  try {
    for (const step of steps) await run.execute(step)
  } catch (error) {
    await run.report([`the run cannot go on: ${error instanceof Error ? error.message : String(error)}`])
  } finally {
    await lookups.stop()
  }
  if (run.violations.length > 0) t.comment(run.history.join('\n'))
  t.strictSame(run.violations, [], 'no step violates a rule')
  t.ok(lookups.count > 0, `${lookups.count} lookups have run`)
}

class Run {
  readonly history: string[] = []
  readonly violations: string[] = []
  readonly #fleet: Fleet
  readonly #job: Job
  readonly #lookups: Lookups
  readonly #runs: Runs
  readonly #startedAt = performance.now()
  #number = 0
  #conditions = initialConditions
  /** The latest harmless commit that the job has passed. */
  #passedId = ''
  #jobOutput = ''

  constructor(fleet: Fleet, job: Job, lookups: Lookups) {
    this.#fleet = fleet
    this.#job = job
    this.#lookups = lookups
    this.#runs = new Runs({
      fleet,
      job,
      prepare: (...targets) => this.#prepare(targets),
      restart: (host, onStarted) => this.#restart(host, onStarted),
      report: (summary, output, violations) => {
        this.#jobOutput = output
        this.#log(`  ${summary}`)
        return this.report(violations)
      },
    })
  }

  async execute(step: Step): Promise<void> {
    const seconds = Math.round((performance.now() - this.#startedAt) / 1000)
    this.#log(`${++this.#number}. [${seconds} s] ${step.title}`)
    this.#jobOutput = ''
    switch (step.type) {
      case 'commit': {
        const allowed = step.hasTrailers ? this.#runs.namesAtRisk(step.repository, this.#conditions) : []
        return this.#job.commit(step.repository, step.title, allowed)
      }
      case 'squash':
        return this.#job.squash(step.count)
      case 'hand edit':
        await this.#editByHand(step.hosts, step.repository)
        break
      case 'departure':
        await this.#lookUpUntil([{ ...this.#runs.deployed, [spare]: [] }], step.conditions)
        await this.#fleet.destroy(spare, step.signal)
        this.#runs.forget(spare)
        this.#conditions = step.conditions
        await this.#fleet.apply(step.conditions)
        break
      case 'job':
        await this.#runs.execute(step, this.#conditions)
        break
      case 'event':
        await this.#lookUpUntil([this.#runs.deployed], step.conditions)
        this.#conditions = step.conditions
        await this.#fleet.apply(step.conditions)
        break
      case 'restart':
        await this.#restart(step.host)
    }
    const { deployed } = this.#runs
    await until('the fleet matches the model', () =>
      assertSettled(this.#fleet, deployed, this.#conditions, this.#runs.lingering(this.#conditions)).then(() => true),
    )
    await this.#lookUpUntil([deployed])
    const failures = this.#lookups.takeFailures()
    if (failures.length > 0) await this.report([`lookups have failed: ${failures.join(', ')}`])
    const isEverywhere = presentHosts(this.#conditions).every(host => deployed[host] === this.#job.head.repository)
    if (isEverywhere && harmsOf(deployed, this.#conditions).length === 0) this.#passedId = this.#job.head.id
  }

  async report(violations: readonly string[]): Promise<void> {
    if (violations.length === 0) return
    for (const violation of violations) {
      this.violations.push(`step ${this.#number}: ${violation}`)
      this.#log(`  VIOLATION: ${violation}`)
    }
    const changes = this.#passedId === '' ? '' : await this.#job.changesSince(this.#passedId)
    const details = [JSON.stringify(this.#conditions), this.#jobOutput, changes].filter(text => text !== '')
    this.#log(details.join('\n\n').replaceAll(/^/gm, '    | '))
    this.#jobOutput = ''
  }

  async #prepare(targets: readonly Deployed[]): Promise<void> {
    await this.#lookUpUntil(targets)
    this.#fleet.reporting = [this.#runs.deployed, ...targets].flatMap(instancesOf)
  }

  #restart(host: Host, onStarted?: () => void): Promise<void> {
    return this.#lookups.without(host, async () => {
      await this.#fleet.restart(host)
      onStarted?.()
      await this.#fleet.ready(host)
    })
  }

  async #editByHand(hosts: readonly Host[], repository: Repository): Promise<void> {
    const fleet = this.#fleet
    const { deployed } = this.#runs
    await this.#prepare([byHost(host => (hosts.includes(host) ? repository : deployed[host]))])
    for (const host of hosts) {
      this.#runs.editedByHand(host, repository)
      editByHand(fleet.targetOn(host), filesOn(host, repository, fleet.addresses))
    }
  }

  #log(text: string): void {
    this.history.push(text)
    if (process.env.DEPLOY_LOG !== undefined) fs.appendFileSync(process.env.DEPLOY_LOG, `${text}\n`)
  }

  /** Looks up the names that have a healthy instance both now and in the given states. */
  #lookUpUntil(states: readonly Deployed[], conditions = this.#conditions): Promise<void> {
    const later = [...states, ...this.#runs.lingering(conditions)].map(deployed => servedNames(deployed, conditions))
    // In a failover, the old primary may lose its tag before the new one has it.
    const isFailover = conditions.primary !== this.#conditions.primary
    const names = [...servedNames(this.#runs.deployed, this.#conditions).keys()].filter(
      name => later.every(served => served.has(name)) && !(isFailover && name.startsWith('primary.')),
    )
    return this.#lookups.select(
      names,
      presentHosts(this.#conditions).filter(host => !conditions.absent.includes(host)),
    )
  }
}
