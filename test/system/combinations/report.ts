import { checkId, type Check, type Instance } from './model/state.js'
import type { Step } from './model/steps.js'
import type { Round } from './round.js'

const logLines = 25

function checkText(instance: Instance, check: Check): string {
  const words = [check.key, checkId(instance, check), check.kind]
  if (check.isAdvisory) words.push('advisory')
  if (check.kind === 'alias') words.push(`of ${check.target}`, `on ${check.node ?? 'the local node'}`)
  if ('result' in check) words.push(check.result)
  return `[${words.join(' ')}]`
}

function instanceText(instance: Instance): string {
  const { id, source, address = 'node-address', port, lanAddress, wanAddress, priority, weights } = instance
  const words = [id, source, `${address}:${port}`, instance.isUp ? 'up' : 'down']
  if (lanAddress !== undefined) words.push(`lan_ipv4=${lanAddress}`)
  if (wanAddress !== undefined) words.push(`wan_ipv4=${wanAddress}`)
  if (priority !== 1) words.push(`priority=${priority}`)
  if (weights.passing !== 1) words.push(`weights=${weights.passing}/${weights.warning}`)
  return [...words, ...instance.checks.map(check => checkText(instance, check))].join(' ')
}

function stepText(step: Step): string {
  if (step.kind === 'behave') return `behave ${instanceText(step.instance)}`
  if (step.kind === 'declare') {
    const trigger = step.instance.source === 'file' ? ` (${step.trigger})` : ''
    return `declare ${instanceText(step.instance)}${trigger}`
  }
  const { kind, ...details } = step
  return `${kind} ${JSON.stringify(details)}`
}

/** One line for a failed round, with the variable that repeats it. */
export function headline({ seed, steps, violation }: Round): string {
  const [message] = violation?.message.split('\n') ?? []
  return `COMBINATIONS_ROUND=${seed}, step ${steps.length} (${steps.at(-1)?.kind ?? 'start'}): ${message ?? ''}`
}

export function details({ setup, steps, violation, log }: Round): string {
  return [
    `ACLs: ${setup.hasAcls}, REVISION file: ${setup.hasRevision}, session_ttl_min: ${setup.minSessionTtl ?? 'default'}`,
    ...steps.map((step, index) => `${index + 1}. ${stepText(step)}`),
    `Violation: ${violation?.message ?? ''}`,
    'The end of the log:',
    ...log.slice(-logLines),
  ].join('\n')
}
