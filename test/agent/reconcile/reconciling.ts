import { CheckStates } from '../../../src/agent/checks/check-states.js'
import { noPersistence, type Persistence } from '../../../src/agent/index.js'
import { HealthState } from '../../../src/agent/health-state.js'
import { LocalState } from '../../../src/agent/local-state.js'
import { Reconciler } from '../../../src/agent/reconcile/reconciler.js'
import { restoreRecords } from '../../../src/agent/reconcile/record-store.js'
import { Registrations } from '../../../src/agent/registrations.js'
import type { ServiceSource } from '../../../src/agent/sources/source.js'
import type { ResumedState } from '../../../src/checks/index.js'
import type { CheckDefinition, ServiceDefinition } from '../../../src/config/index.js'
import { SecretValues } from '../../../src/lib/text/secret-values.js'
import type { CheckStatus } from '../../../src/model/catalog/health.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import type { CheckRunner } from '../../../src/checks/runner.js'

export type Definitions = readonly (ServiceDefinition | CheckDefinition)[]

interface Options {
  readonly persistence?: Persistence
  readonly clock?: FakeClock
  readonly bootId?: string | undefined
  readonly secrets?: SecretValues
  /** The status that the catalog has for each service and the node. Default: critical. */
  readonly published?: CheckStatus
  readonly sources?: readonly ServiceSource[]
}

const byId = <Definition extends { id: string }>(definitions: readonly Definition[]) =>
  new Map(definitions.map(one => [one.id, { definition: one, origin: { file: `${one.id}.json`, line: 1, column: 1 } }]))

export const declarationsOf = (definitions: Definitions) => ({
  services: byId(definitions.filter(one => 'checks' in one)),
  checks: byId(definitions.filter(one => 'serviceId' in one)),
})

/** Starts a reconciler whose files each declare one of these definitions. Its checks never run. */
export function startReconciler(definitions: Definitions, options: Options = {}) {
  const { persistence = noPersistence(), clock = new FakeClock(), bootId, secrets = new SecretValues() } = options
  const log = new RecordingLog()
  const restored = persistence.restore()
  const nothing = () => undefined
  const local = new LocalState({ discardOutput: false, now: () => clock.now() })
  const save = persistence.setStatus.bind(persistence)
  const states = new CheckStates({ local, clock, save, bootId, ttlDeadline: nothing }, restored.statuses)
  const started = new Map<string, ResumedState | undefined>()
  const start: CheckRunner['start'] = ({ id }, resume) => started.set(id, resume)
  const runner = { start, stop: nothing } as unknown as CheckRunner
  const inputs = {
    records: restoreRecords(restored, clock),
    nodeAddress: '192.0.2.1',
    sources: () => options.sources ?? [],
  }
  const health = new HealthState(local, () => options.published ?? 'critical')
  const deps = { local, health, runner, states, persistence, clock, secrets, log }
  const applied: string[] = []
  const onApplied = (serviceIds: Iterable<string>) => applied.push(...serviceIds)
  const reconciler = new Reconciler({ ...deps, ...inputs, onReconciled: nothing, onApplied })
  reconciler.reconcileFiles(declarationsOf(definitions))
  states.discardPersisted()
  return {
    ...deps,
    reconciler,
    started,
    /** The service IDs that the reconciler has reported as changed. */
    applied,
    registrations: new Registrations({ ...deps, reconciler, onReconciled: nothing }),
    declare: (...next: Definitions): void => {
      reconciler.reconcileFiles(declarationsOf(next))
    },
    /** The checks of a service, as `ID STATUS`. */
    checksOf: (serviceId: string) =>
      local
        .checksOfService(serviceId)
        .map(({ id, status }) => `${id} ${status}`)
        .sort(),
  }
}
