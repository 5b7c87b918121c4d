import { MusterError } from '../../lib/errors.js'
import { drainLockKey } from '../../model/lock-keys.js'
import type { Target } from './target.js'
import { meansUnknownToken } from '../../model/api/error-texts.js'

export const hiddenInstances = (what: string): MusterError =>
  new MusterError('CLI_HIDDEN', `ACLs hide some or all of ${what} from the token`, { status: 403 })

/** Returns a denial with all rules that `-min-healthy` needs. Any other error is returned unchanged. */
export async function withDrainRules(
  error: unknown,
  target: Pick<Target, 'node' | 'serviceId'>,
  names: readonly string[],
): Promise<unknown> {
  if (!(error instanceof MusterError) || error.status !== 403 || meansUnknownToken(error.message)) return error
  // Imported lazily, because only a denial needs the policy modules.
  const { ruleFor } = await import('../../policy/index.js')
  const { node, serviceId } = target
  const [name = 'NAME'] = names
  const ofTarget =
    serviceId === undefined
      ? ([
          { resource: 'node', access: 'write', name: node },
          { resource: 'service', access: 'read', name: '', isPrefix: true },
        ] as const)
      : ([{ resource: 'service', access: 'write', name }] as const)
  const rules = [
    ...ofTarget,
    { resource: 'agent', access: 'read', name: node },
    { resource: 'node', access: 'read', name: '', isPrefix: true },
    { resource: 'session', access: 'write', name: node },
    { resource: 'key', access: 'write', name: drainLockKey },
  ] as const
  const hint = `-min-healthy needs a token with these rules:${rules.map(rule => `\n    ${ruleFor({ isPrefix: false, ...rule })}`).join('')}`
  return new MusterError(error.code, error.message, { status: 403, hint, cause: error })
}
