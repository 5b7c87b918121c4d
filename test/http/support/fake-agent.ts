import { SecretValues } from '../../../src/lib/text/secret-values.js'
import { createHash } from 'node:crypto'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { fileKind } from '../../../src/agent/sources/files/kind.js'
import type {
  AgentApi,
  LocalCheck,
  LocalService,
  StatusChange,
  Readiness,
  ReloadReport,
  ServiceRegistration,
} from '../../../src/agent/index.js'
import { CountedMap, type CountedReads } from '../../../src/lib/data/counted-map.js'
import { MusterError } from '../../../src/lib/errors.js'
import {
  nodeMaintenanceCheckId,
  serviceMaintenancePrefix,
  type CheckStatus,
} from '../../../src/model/catalog/health.js'
import type { CheckDefinition, Declared, LoadedFile, Settings } from '../../../src/config/index.js'

/** An in-memory agent that records calls and syncs nothing. Tests access its maps directly. */
export class FakeAgentApi implements AgentApi {
  readonly health = this
  readonly recovery: AgentApi['recovery'] = {
    untilPassing: () => Promise.resolve([]),
    untilServed: () => Promise.resolve(true),
  }
  readonly isWithheld = (): boolean => false
  readonly nodeId = '0d7b4d0a-6f0e-4f9b-9f0a-6d1f5a3c2b10'
  readonly declared: Declared = {
    services: new Map(),
    checks: new Map(),
    watches: [],
    templates: new Map(),
    objects: new Map(),
    access: new Map(),
    configFiles: { paths: [], secretFiles: [] },
  }
  files: readonly LoadedFile[] = []
  readonly configPaths = ['conf']
  readonly calls: string[] = []
  ready: Readiness = { ready: true }
  next: ReloadReport
  readonly #services = new CountedMap<string, LocalService>()
  readonly #checks = new CountedMap<string, LocalCheck>()
  readonly #listeners = new Set<() => void>()

  constructor(readonly settings: Settings) {
    this.next = report('applied')
  }

  get lastReload(): ReloadReport {
    return this.next
  }
  readonly reloads = []
  readonly automaticReloads = []
  readonly history = new Map<string, readonly StatusChange[]>()
  readonly expansion = { expandsEnv: false, secrets: new SecretValues() }
  sources(): readonly never[] {
    return []
  }
  overrides(): readonly never[] {
    return []
  }
  readonly deniedServices = new Set<string>()
  isDenied({ definition }: LocalService): boolean {
    return this.deniedServices.has(definition.id)
  }
  syncDenials(): readonly never[] {
    return []
  }

  checkHistory(checkId: string): readonly StatusChange[] {
    return this.history.get(checkId) ?? []
  }
  settingOrigin(): undefined {
    return undefined
  }
  readiness(): Readiness {
    return this.ready
  }
  settled(): Readiness {
    return this.ready
  }
  readonly leaveListeners: (() => void)[] = []
  onLeave(run: () => void): void {
    this.leaveListeners.push(run)
  }
  services(): CountedReads<string, LocalService> {
    return this.#services
  }
  checks(): CountedReads<string, LocalCheck> {
    return this.#checks
  }
  checksOfService(serviceId: string): readonly LocalCheck[] {
    return [...this.#checks.values()].filter(check => check.serviceId === serviceId)
  }

  /** Adds a service as if a file declared it at this line. */
  declare(service: LocalService['definition'], file: string, line: number): void {
    this.#services.set(service.id, {
      definition: service,
      origin: { source: fileKind, at: { file, line, column: 3 } },
      contentHash: hashOf(service),
      tagStatuses: new Map(),
    })
  }

  waitForService(id: string, hash: string, ms: number, signal?: AbortSignal): Promise<boolean> {
    return new Promise(resolve => {
      const finish = (changed: boolean): void => {
        clearTimeout(timer)
        this.#listeners.delete(listener)
        resolve(changed)
      }
      const listener = (): void => {
        if (this.#services.get(id)?.contentHash !== hash) finish(true)
      }
      const timer = setTimeout(() => {
        finish(false)
      }, ms)
      signal?.addEventListener('abort', () => {
        finish(false)
      })
      this.#listeners.add(listener)
      listener()
    })
  }

  registerService({ definition, replaceExistingChecks }: ServiceRegistration): Promise<void> {
    this.calls.push(`register ${definition.id}${replaceExistingChecks ? ' replacing' : ''}`)
    this.#services.set(definition.id, {
      definition,
      origin: apiOrigin,
      contentHash: hashOf(definition),
      tagStatuses: new Map(),
    })
    for (const listener of this.#listeners) listener()
    return Promise.resolve()
  }

  deregisterService(id: string): Promise<boolean> {
    this.calls.push(`deregister ${id}`)
    const known = this.#services.delete(id)
    for (const listener of this.#listeners) listener()
    return Promise.resolve(known)
  }

  registerCheck(definition: CheckDefinition): Promise<void> {
    const service = this.#services.get(definition.serviceId)
    if (definition.serviceId !== '' && service === undefined) {
      return Promise.reject(
        new MusterError('AGENT_UNKNOWN_SERVICE', `ServiceID "${definition.serviceId}" does not exist`),
      )
    }
    this.#put(definition.id, {
      name: definition.name,
      status: definition.status,
      notes: definition.notes,
      serviceId: definition.serviceId,
      serviceName: service?.definition.name ?? '',
      serviceTags: service?.definition.tags ?? [],
      type: definition.kind.type,
      definition,
    })
    return Promise.resolve()
  }

  deregisterCheck(id: string): Promise<boolean> {
    this.calls.push(`deregister check ${id}`)
    return Promise.resolve(this.#checks.delete(id))
  }

  reportTtl(checkId: string, status: CheckStatus, output: string): Promise<void> {
    const check = this.#checks.get(checkId)
    if (check?.type !== 'ttl')
      return Promise.reject(new MusterError('CHECK_NOT_TTL', `CheckID "${checkId}" does not have associated TTL`))
    this.#checks.set(checkId, { ...check, status, output })
    return Promise.resolve()
  }

  setMaintenance(serviceId: string | undefined, enable: boolean, reason: string): Promise<boolean> {
    if (serviceId !== undefined && !this.#services.has(serviceId)) return Promise.resolve(false)
    const id = serviceId === undefined ? nodeMaintenanceCheckId : serviceMaintenancePrefix + serviceId
    if (enable) {
      this.#put(id, {
        name: serviceId === undefined ? 'Node Maintenance Mode' : 'Service Maintenance Mode',
        status: 'critical',
        notes: reason,
        serviceId: serviceId ?? '',
        serviceName: serviceId === undefined ? '' : (this.#services.get(serviceId)?.definition.name ?? ''),
        serviceTags: [],
        type: 'maintenance',
        definition: undefined,
      })
    } else this.#checks.delete(id)
    return Promise.resolve(true)
  }

  reload(cause: 'signal' | 'api'): Promise<ReloadReport> {
    this.calls.push(`reload ${cause}`)
    return Promise.resolve(this.next)
  }

  plan(): ReturnType<AgentApi['plan']> {
    return Promise.resolve({ ...this.next, declared: this.declared, nextSettings: this.settings })
  }
  onSettings(): void {
    this.calls.push('onSettings')
  }
  onReload(): void {
    this.calls.push('onReload')
  }
  serversChanged(): void {
    this.calls.push('serversChanged')
  }

  leave(): Promise<void> {
    this.calls.push('leave')
    return Promise.resolve()
  }

  #put(id: string, check: Omit<LocalCheck, 'id' | 'output' | 'origin'>): void {
    this.#checks.set(id, { id, output: '', origin: apiOrigin, ...check })
  }
}

/** Returns an empty reload report. */
export const report = (outcome: ReloadReport['outcome'], overrides: Partial<ReloadReport> = {}): ReloadReport => ({
  number: 2,
  cause: 'api',
  at: 1_700_000_000_000,
  took: 3,
  outcome,
  changes: [],
  settings: [],
  needsRestart: [],
  removalsWait: [],
  files: [],
  diagnostics: [],
  ...overrides,
})

const hashOf = (definition: LocalService['definition']): string =>
  createHash('sha256').update(JSON.stringify(definition)).digest('hex').slice(0, 16)
