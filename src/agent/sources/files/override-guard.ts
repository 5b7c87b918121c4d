import type { CheckDefinition } from '../../../config/index.js'
import type { DeregisterOptions, LocalReads, ServiceRegistration } from '../../api.js'
import type { DeclaredIndex } from '../../reconcile/declared-index.js'
import type { Registrations } from '../../registrations.js'
import { originText, type Entry } from '../source.js'
import { isEqualCheck, isEqualService } from './equal-definitions.js'
import { overrideError } from './protected-entries.js'

/** What a client can do to the services and checks of an agent. */
export type ClientWrites = Pick<Registrations, 'registerService' | 'registerCheck' | 'removeService' | 'removeCheck'>

interface OverrideGuardDeps {
  readonly local: LocalReads
  readonly registrations: Registrations
  readonly files: () => DeclaredIndex
}

/**
 * Applies a client's writes under `reject_api_overrides`. A write that would override a config file throws MusterError
 * AGENT_DECLARED and changes nothing. After a registration that equals the file, the entry still belongs to the file.
 */
export class OverrideGuard implements ClientWrites {
  readonly #deps: OverrideGuardDeps

  constructor(deps: OverrideGuardDeps) {
    this.#deps = deps
  }

  async registerService(registration: ServiceRegistration): Promise<void> {
    const { local, registrations } = this.#deps
    const { definition, replaceExistingChecks } = registration
    const files = this.#deps.files()
    const declared = files.service(definition.id)
    const hasOwnCheck = definition.checks.some(({ id }) => files.check(id) === undefined)
    if (declared && (hasOwnCheck || !isEqualService(declared.definition, definition))) reject('service', declared)
    for (const check of definition.checks) this.#assertAllowed(check)
    const isListed = (id: string): boolean => definition.checks.some(check => check.id === id)
    if (replaceExistingChecks)
      for (const check of files.checksOf(definition.id))
        if (local.checks().has(check.definition.id) && !isListed(check.definition.id)) reject('check', check)
    await (declared ? registrations.confirmService(registration) : registrations.registerService(registration))
  }

  async registerCheck(definition: CheckDefinition): Promise<void> {
    const { registrations, files } = this.#deps
    this.#assertAllowed(definition)
    if (files().check(definition.id) === undefined) await registrations.registerCheck(definition)
  }

  removeService(id: string, options?: DeregisterOptions): Promise<boolean> {
    const { local, registrations, files } = this.#deps
    const declared = files().service(id)
    if (declared !== undefined && local.services().has(id)) reject('service', declared)
    return registrations.removeService(id, options)
  }

  removeCheck(id: string): Promise<boolean> {
    const { local, registrations, files } = this.#deps
    const declared = files().check(id)
    if (declared !== undefined && local.checks().has(id)) reject('check', declared)
    return registrations.removeCheck(id)
  }

  #assertAllowed(definition: CheckDefinition): void {
    const declared = this.#deps.files().check(definition.id)
    if (declared !== undefined && !isEqualCheck(declared.definition, definition)) reject('check', declared)
  }
}

function reject(kind: 'service' | 'check', { definition, origin }: Entry<{ readonly id: string }>): never {
  throw overrideError(`the ${kind} ${JSON.stringify(definition.id)}`, originText(origin))
}
