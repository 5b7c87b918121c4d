import { fileAndLine, type CheckDefinition, type DeclaredCheck, type DeclaredService } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { ServiceRegistration } from '../../api.js'
import type { LocalState } from '../../local-state.js'
import type { Registrations } from '../../registrations.js'
import { apiKind } from '../api/kind.js'
import { isSameCheck, type FileEntries } from './file-entries.js'
import { fileKind } from './kind.js'

/** What a client can do to the services and checks of an agent. */
export type ClientWrites = Pick<Registrations, 'registerService' | 'registerCheck' | 'removeService' | 'removeCheck'>

interface OverrideGuardDeps {
  readonly local: LocalState
  readonly registrations: Registrations
  readonly files: () => FileEntries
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
    const declared = files.services.get(definition.id)
    if (declared !== undefined && files.isOtherService(declared.definition, definition)) reject('service', declared)
    for (const check of definition.checks) this.#assertAllowed(check)
    const fileChecks = files.checksOfService(definition.id)
    const isListed = (id: string): boolean => definition.checks.some(check => check.id === id)
    if (replaceExistingChecks)
      for (const check of fileChecks)
        if (local.checks().has(check.definition.id) && !isListed(check.definition.id)) reject('check', check)
    const saved =
      declared === undefined ? registrations.registerService(registration) : this.#redeclare(registration, declared)
    // A file may declare checks for a service that has just returned.
    for (const check of fileChecks)
      if (!local.checks().has(check.definition.id)) registrations.declareCheck(fileKind, check)
    await saved
  }

  async registerCheck(definition: CheckDefinition): Promise<void> {
    const { registrations, files } = this.#deps
    this.#assertAllowed(definition)
    const declared = files().checks.get(definition.id)
    if (declared === undefined) await registrations.registerCheck(definition)
    else registrations.declareCheck(fileKind, declared)
  }

  removeService(id: string): Promise<boolean> {
    const { local, registrations, files } = this.#deps
    const declared = files().services.get(id)
    if (declared !== undefined && local.services().has(id)) reject('service', declared)
    return registrations.removeService(id)
  }

  removeCheck(id: string): Promise<boolean> {
    const { local, registrations, files } = this.#deps
    const declared = files().checks.get(id)
    if (declared !== undefined && local.checks().has(id)) reject('check', declared)
    return registrations.removeCheck(id)
  }

  /** A client may add a check to the service of a file, unless that check could deregister the service. */
  #assertAllowed(definition: CheckDefinition): void {
    const files = this.#deps.files()
    const declared = files.checks.get(definition.id)
    if (declared !== undefined && !isSameCheck(declared.definition, definition)) reject('check', declared)
    const service = files.services.get(definition.serviceId)
    if (declared === undefined && service !== undefined && definition.deregisterCriticalServiceAfter !== undefined)
      reject('service', service)
  }

  /** Applies what a file leaves to clients: the tags under `enable_tag_override`, and the clients' own checks. */
  #redeclare({ definition, replaceExistingChecks }: ServiceRegistration, declared: DeclaredService): Promise<unknown> {
    const { local, registrations } = this.#deps
    registrations.declareService(fileKind, {
      ...declared,
      definition: { ...declared.definition, tags: definition.tags },
    })
    const outdated = (replaceExistingChecks ? local.checksOfService(definition.id) : []).filter(
      check => check.origin.source === apiKind && check.definition !== undefined,
    )
    return Promise.all(outdated.map(({ id }) => registrations.removeCheck(id)))
  }
}

function reject(kind: 'service' | 'check', { definition, origin }: DeclaredService | DeclaredCheck): never {
  throw new MusterError(
    'AGENT_DECLARED',
    `the ${kind} ${JSON.stringify(definition.id)} is declared at ${fileAndLine(origin)}: change it there`,
    {
      status: 409,
      hint: 'its agent has reject_api_overrides; to take a service out of DNS for a while, use maintenance mode',
    },
  )
}
