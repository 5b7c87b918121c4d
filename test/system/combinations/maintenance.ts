import type { RunResult } from '../../support/run.js'
import type { Machine } from './machine/machine.js'
import { served } from './model/dns.js'
import { coveredBy, drainVerdict, undrainVerdict, withDrain, withoutDrain } from './model/drains.js'
import type { Minimum, Verdict } from './model/drains.js'
import { instanceStatus } from './model/health.js'
import { wholeNode, type State } from './model/state.js'
import { agentChecks, maintenanceId, sendReports } from './rules/checks.js'
import { srvRecords } from './rules/dns.js'
import { Violation, type Rule } from './rules/violation.js'
import { Settling } from './settle.js'

/** The agent waits on the test's clock. The command repeats its request only if half a second of its wait is left. */
const undrainWait = '490ms'
const undrainTickMs = 25

const targetFlags = (target: string): string[] => (target === wholeNode ? [] : [`-service=${target}`])

const minimumFlag = ({ value, isPercentage }: Minimum): string => `-min-healthy=${value}${isPercentage ? '%' : ''}`

/** For the message of a violation. */
const statusesOf = (state: State, target: string): string =>
  coveredBy(state, target)
    .map(instance => `${instance.id} ${instanceStatus(state, instance)}`)
    .join(', ')

function requireVerdict(rule: Rule, verdict: Verdict, { code, err }: RunResult, basis: string): void {
  if (verdict === 'succeeds' && code !== 0)
    throw new Violation(rule, `the command has failed (${basis}): ${err.trim()}`)
  if (verdict === 'fails' && code === 0)
    throw new Violation(rule, `the command has succeeded, but must fail (${basis})`)
}

/** Runs `maint -enable`, and returns the state after it. */
export async function drain(machine: Machine, state: State, target: string, minimum?: Minimum): Promise<State> {
  const settling = new Settling(machine, state, withDrain(state, target))
  // Nothing changes during the command, so a longer wait for the minimum would not change the result.
  const limits = minimum === undefined ? ['-wait=1m'] : [minimumFlag(minimum), '-wait=1ms']
  const result = await settling.during(machine.clients.command(['maint', '-enable', ...limits, ...targetFlags(target)]))
  if (minimum !== undefined) await requireNoEmptiedName(machine, state, target)
  const verdict = minimum === undefined ? 'succeeds' : drainVerdict(state, target, minimum)
  requireVerdict('drain', verdict, result, statusesOf(state, target))

  const after = result.code === 0 ? withDrain(state, target) : state
  await settling.reach(after)
  return after
}

async function requireNoEmptiedName(machine: Machine, before: State, target: string): Promise<void> {
  for (const { name } of coveredBy(before, target)) {
    if (served(before, name).srv.length > 0 && (await srvRecords(machine.clients, name)).length === 0)
      throw new Violation('drain', `a drain with a minimum has removed ${name} from DNS`)
  }
}

/** Runs `maint -disable`, and returns the state after it. */
export async function undrain(machine: Machine, state: State, target: string, waits: boolean): Promise<State> {
  const { clients } = machine
  const settling = new Settling(machine, state, withoutDrain(state, target))
  const command = clients.command([
    'maint',
    '-disable',
    ...(waits ? [`-wait=${undrainWait}`] : []),
    ...targetFlags(target),
  ])
  const result = await machine.whileClockRuns(command, async () => {
    // Each TTL check needs a new report.
    await machine.whileClockRuns(sendReports(clients, state))
    await settling.tick(undrainTickMs)
  })
  const verdict = waits ? undrainVerdict(state, target) : 'succeeds'
  requireVerdict('undrain', verdict, result, statusesOf(withoutDrain(state, target), target))

  const hasEnded = !(await agentChecks(clients)).some(({ CheckID }) => CheckID === maintenanceId(target))
  if (result.code === 0 && !hasEnded) throw new Violation('undrain', 'the command has left maintenance mode on')
  if (verdict === 'fails' && hasEnded)
    throw new Violation('undrain', `the command has ended maintenance mode, and then failed: ${result.err.trim()}`)

  const after = hasEnded ? withoutDrain(state, target) : state
  await settling.reach(after)
  return after
}
