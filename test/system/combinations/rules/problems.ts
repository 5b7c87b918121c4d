import type { Clients } from '../machine/clients.js'
import { served } from '../model/dns.js'
import { checkStatus, instanceStatus, isDeniedAlias } from '../model/health.js'
import { checkId, findInstance, names, type Check, type Instance, type State } from '../model/state.js'
import { agentChecks } from './checks.js'
import { Violation } from './violation.js'

const checksOf = (state: State): { instance: Instance; check: Check }[] =>
  state.instances.flatMap(instance => instance.checks.map(check => ({ instance, check })))

/** For each code, whether the agent must list it (true) or must not (false). Other codes may be listed or not. */
function expectedProblems(state: State): Map<string, boolean> {
  const checks = checksOf(state)
  const expected = new Map<string, boolean>()
  expected.set(
    'advisory-failing',
    checks.some(({ instance, check }) => check.isAdvisory && checkStatus(state, instance, check) !== 'passing'),
  )

  // The API also denies an alias of a service that does not exist, since that service could get any name.
  const hasUnknownTarget = checks.some(({ check }) => check.kind === 'alias' && !findInstance(state, check.target))
  const hasDeniedAlias = checks.some(({ instance, check }) => isDeniedAlias(state, instance, check))
  if (hasDeniedAlias || !hasUnknownTarget || !state.hasAcls) expected.set('alias-unreadable', hasDeniedAlias)

  // This problem outlasts its cause by a minute.
  const inAnswers = names.flatMap(name => served(state, name).srv)
  if (inAnswers.some(instance => instanceStatus(state, instance) === 'critical'))
    expected.set('dns-serving-critical', true)
  return expected
}

export async function requireProblems(clients: Clients, state: State): Promise<void> {
  const codes = (await clients.get<{ Code: string }[]>('/v1/agent/problems')).map(({ Code }) => Code)
  for (const [code, isExpected] of expectedProblems(state)) {
    if (codes.includes(code) !== isExpected)
      throw new Violation('problems', `the problem ${code} is ${isExpected ? 'missing' : 'listed without a cause'}`)
  }

  for (const { instance, check } of checksOf(state)) {
    if (!isDeniedAlias(state, instance, check)) continue
    const id = checkId(instance, check)
    const output = (await agentChecks(clients)).find(({ CheckID }) => CheckID === id)?.Output ?? ''
    if (!/service.*read|read.*service/s.test(output))
      throw new Violation('problems', `the output of ${id} does not name the missing rule: ${output}`)
  }
}
