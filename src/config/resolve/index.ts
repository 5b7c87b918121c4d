import type { Merged } from '../combine/merge.js'
import type { Settings } from '../settings.js'
import type { Declared, Diagnostic } from '../types.js'
import { rejectUnexpandedTokens } from './acl.js'
import { resolveDeclaredAcl } from './declared-acl.js'
import { checkListeners } from './listeners.js'
import { insecurePortErrors, unprotectedPorts } from './open-ports.js'
import { checkRequiredPorts } from './ports.js'
import { checkSecurity } from './security.js'
import { type Environment, resolveStated } from './stated.js'

/** `settings` is undefined if there is any error. */
export interface ResolvedSettings {
  readonly settings: Settings | undefined
  /** The settings even if there are errors. */
  readonly unvalidated: Settings
  readonly access: Declared['access']
  readonly diagnostics: readonly Diagnostic[]
}

/** Resolves the merged configuration into frozen runtime settings, applying defaults and cross-key validation. */
export function resolve(merged: Merged, environment: Environment): ResolvedSettings {
  const { stated, hasKey, reader, earlierDiagnostics } = resolveStated(merged, environment)
  const settings = { ...stated, insecurePorts: unprotectedPorts(stated, hasKey).map(({ address }) => address) }
  const access = resolveDeclaredAcl(reader, settings)
  checkListeners(reader, settings)
  checkRequiredPorts(reader, settings)
  checkSecurity(reader, settings)
  // Only an agent knows its flags and its data directory, where the key, the ACLs or the consent may be.
  const isAgent = environment.history !== undefined
  if (isAgent) rejectUnexpandedTokens(reader)
  const portErrors = isAgent ? insecurePortErrors(settings, hasKey, key => reader.locationOf(key)) : []
  const diagnostics = [...earlierDiagnostics, ...reader.diagnostics, ...portErrors]
  const hasErrors = diagnostics.some(diagnostic => diagnostic.severity === 'error')
  return {
    settings: hasErrors ? undefined : settings,
    unvalidated: deepFreeze(settings),
    access,
    diagnostics: [...merged.conflicts, ...diagnostics],
  }
}

function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value)
    for (const member of Object.values(value)) deepFreeze(member)
  }
  return value
}
