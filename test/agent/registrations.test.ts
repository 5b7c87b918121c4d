import t from 'tap'
import { CheckStates } from '../../src/agent/checks/check-states.js'
import { noPersistence } from '../../src/agent/index.js'
import { LocalState } from '../../src/agent/local-state.js'
import { Registrations } from '../../src/agent/registrations.js'
import type { CheckRunner } from '../../src/checks/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'
import { service } from './definitions.js'

void t.test('a registration that replaces its checks fails while an earlier deletion is not on disk', async t => {
  const [clock, nothing] = [new FakeClock(), () => undefined]
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  const registrations = new Registrations({
    local,
    runner: { start: nothing, stop: nothing } as unknown as CheckRunner,
    states: new CheckStates({ local, clock, save: nothing, ttlDeadline: nothing }, new Map()),
    persistence: { ...noPersistence(), flush: () => Promise.reject(new Error('the disk is full')) },
    clock,
    log: new RecordingLog(),
  })
  const register = async (replaceExistingChecks: boolean) =>
    registrations.registerService({ definition: service('web'), replaceExistingChecks })
  await t.resolves(register(false))
  await t.rejects(register(true), /the disk is full/)
})
