import t from 'tap'
import { CheckStates } from '../../../src/agent/checks/check-states.js'
import { noPersistence } from '../../../src/agent/index.js'
import { LocalState } from '../../../src/agent/local-state.js'
import { Registrations } from '../../../src/agent/registrations.js'
import { originText, type ServiceSource, type ApplyDeclarations } from '../../../src/agent/sources/source.js'
import { ServiceSources } from '../../../src/agent/sources/sources.js'
import type { CheckRunner } from '../../../src/checks/index.js'
import type { CheckDefinition, ServiceDefinition } from '../../../src/config/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { check, service } from '../definitions.js'

/** A declarative source that may not run scripts, and that the test feeds through `declare`. */
function manualSource(name: string) {
  let update: ApplyDeclarations | undefined
  const source: ServiceSource = {
    kind: { name, isDeclarative: true, defaultToken: 'default', allowsScripts: () => false, describe: () => name },
    start: async given => {
      update = given
    },
    close: () => Promise.resolve(),
  }
  const origin = { file: name, line: 1, column: 1 }
  const declare = (...services: readonly ServiceDefinition[]) =>
    update?.({ services: new Map(services.map(one => [one.id, { definition: one, origin }])), checks: new Map() })
  const declareChecks = (...checks: readonly CheckDefinition[]) =>
    update?.({ services: new Map(), checks: new Map(checks.map(one => [one.id, { definition: one, origin }])) })
  return { source, declare, declareChecks }
}

async function twoSources() {
  const [first, second] = [manualSource('first'), manualSource('second')]
  const log = new RecordingLog()
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  const nothing = () => undefined
  const states = new CheckStates({ local, clock: new FakeClock(), save: nothing, ttlDeadline: nothing }, new Map())
  const runner = { start: nothing, stop: nothing } as unknown as CheckRunner
  const registrations = new Registrations({
    local,
    runner,
    states,
    persistence: noPersistence(),
    clock: new FakeClock(),
    log,
  })
  await new ServiceSources([first.source, second.source], { local, registrations, settings: settingsWith, log }).start()
  const running = () =>
    [...local.services().values()].map(one => `${one.definition.id} ${originText(one.origin)}`).sort()
  return { first, second, local, running, log }
}

t.test('if two sources (such as files and Docker) declare one service ID, the first listed source wins', async t => {
  const { first, second, running } = await twoSources()
  second.declare(service('db'), service('web'))
  t.strictSame(running(), ['db second', 'web second'])
  first.declare(service('web'))
  second.declare(service('db'), service('web', { port: 81 }))
  t.strictSame(running(), ['db second', 'web first'])
  first.declare()
  t.strictSame(running(), ['db second', 'web second'])
  second.declare()
  t.strictSame(running(), [])
})

t.test('a declared service with a script check is skipped if its source (e.g. Docker) forbids scripts', async t => {
  const { first, running, log } = await twoSources()
  const kind = { type: 'script', args: ['true'] } as unknown as CheckDefinition['kind']
  first.declare(service('db'), service('web', { checks: [check('web:1', { serviceId: 'web', kind })] }))
  t.strictSame(running(), ['db first'])
  t.strictSame(log.messages('warn'), ['skipped a declaration because its source may not run scripts'])
})

t.test('a declared script check without a service is skipped if its source forbids scripts', async t => {
  const { first, local } = await twoSources()
  const kind = { type: 'script', args: ['true'] } as unknown as CheckDefinition['kind']
  first.declareChecks(check('plain'), check('script', { kind }))
  t.strictSame([...local.checks().keys()], ['plain'])
})
