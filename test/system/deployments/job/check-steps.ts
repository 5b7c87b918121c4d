import fs from 'node:fs'
import type { Test } from 'tap'
import { until } from '../../../support/until.js'
import { Fleet } from './fleet.js'
import { everywhere, harmsOf, initialConditions, instancesOf, servedNames, type Deployed } from './health.js'
import { Job } from './job.js'
import { Lookups } from './lookups.js'
import { assertSettled, jobViolations } from './oracle.js'
import { hosts, server, type Host, type Repository } from './repository.js'
import type { Outcome, Step } from './steps.js'

/** Only a hang reaches this. */
const longWait = process.env.DEPLOY_WAIT ?? '90s'
/** A job that must fail costs this. If a harmless stage needs longer, the test misses an error, but reports none. */
const shortWait = '8s'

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
  readonly #startedAt = performance.now()
  #number = 0
  #head = { id: '', repository: [] as Repository }
  #conditions = initialConditions
  /** The latest harmless commit that the job has passed. */
  #passedId = ''
  #jobOutput = ''

  constructor(fleet: Fleet, job: Job, lookups: Lookups) {
    this.#fleet = fleet
    this.#job = job
    this.#lookups = lookups
  }

  async execute(step: Step): Promise<void> {
    const seconds = Math.round((performance.now() - this.#startedAt) / 1000)
    this.#log(`${++this.#number}. [${seconds} s] ${step.title}`)
    this.#jobOutput = ''
    switch (step.type) {
      case 'commit':
        this.#head = { id: await this.#job.commit(step.repository, step.title), repository: step.repository }
        return
      case 'job':
        await this.#deploy(step.expected)
        break
      case 'event':
        await this.#lookUpUntil(this.#deployed(), step.conditions)
        this.#conditions = step.conditions
        await this.#fleet.apply(step.conditions)
        break
      case 'restart':
        await this.#lookUpUntil(this.#deployed(), this.#conditions, step.host)
        await this.#fleet.restart(step.host)
    }
    const deployed = this.#deployed()
    await until('the fleet matches the model', () =>
      assertSettled(this.#fleet, deployed, this.#conditions).then(() => true),
    )
    await this.#lookUpUntil(deployed, this.#conditions)
    const failures = this.#lookups.takeFailures()
    if (failures.length > 0) await this.report([`lookups have failed: ${failures.join(', ')}`])
    const isEverywhere = hosts.every(host => deployed[host] === this.#head.repository)
    if (isEverywhere && harmsOf(deployed, this.#conditions).length === 0) this.#passedId = this.#head.id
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

  #log(text: string): void {
    this.history.push(text)
    if (process.env.DEPLOY_LOG !== undefined) fs.appendFileSync(process.env.DEPLOY_LOG, `${text}\n`)
  }

  #deployed(): Deployed {
    const on = (host: Host) => this.#job.commitOn(host).repository
    return { client1: on('client1'), client2: on('client2'), server1: on('server1') }
  }

  /** Looks up the names that have a healthy instance both now and in the given state. */
  #lookUpUntil(deployed: Deployed, conditions = this.#conditions, restarting?: Host): Promise<void> {
    const later = servedNames(deployed, conditions)
    // In a failover, the old primary may lose its tag before the new one has it.
    const isFailover = conditions.primary !== this.#conditions.primary
    const names = [...servedNames(this.#deployed(), this.#conditions).keys()].filter(
      name => later.has(name) && !(isFailover && name.startsWith('primary.')),
    )
    return this.#lookups.select(
      names,
      hosts.filter(host => host !== restarting),
    )
  }

  async #deploy(expected: Outcome): Promise<void> {
    const before = this.#deployed()
    const target = everywhere(this.#head.repository)
    const conditions = this.#conditions
    await this.#lookUpUntil(target)
    this.#fleet.reporting = [...instancesOf(before), ...instancesOf(target)]
    // As the manual says for the fix of a key. The job needs that only if another commit is partly deployed.
    const isPartlyDeployed = new Set(Object.values(before)).size > 1
    const hasBadKey = harmsOf(before, conditions).some(({ isGlobal }) => isGlobal)
    const namesServer = expected === 'pass' && isPartlyDeployed && hasBadKey
    const result = await this.#job.run(expected === 'pass' ? longWait : shortWait, namesServer ? [server] : [])
    this.#jobOutput = result.output
    this.#log(
      `  it has ${result.hasPassed ? 'passed' : 'failed'}, and copied to ${result.contacted.join(', ') || 'no host'}`,
    )
    const reached = hosts.filter(host => this.#job.commitOn(host).id === this.#head.id)
    await this.report(jobViolations({ expected, result, reached, before, after: this.#deployed(), conditions }))
    if (expected !== 'pass' || result.hasPassed) return
    // The following steps assume that every host has this commit.
    await this.#lookups.select([])
    await this.#job.run(shortWait, hosts)
    if (hosts.some(host => this.#job.commitOn(host).id !== this.#head.id)) throw new Error('a host lacks the commit')
  }
}
