import t, { type Test } from 'tap'
import { MirrorExport } from '../../../src/migration/leader/export.js'
import { startMirroring } from '../../../src/migration/leader/inbound.js'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { startApiStub } from '../../support/api-stub.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { until } from '../../support/until.js'
import { runningCache } from '../cache/running-cache.js'
import { consulApiOf } from '../../../src/migration/leader/consul-api.js'

async function open(t: Test, responses: Parameters<typeof startApiStub>[1] = {}) {
  const { catalog } = await openCatalog(t)
  const { port } = await startApiStub(t, responses)
  const settings = settingsWith({ mirror: { ...settingsWith().mirror, address: `http://127.0.0.1:${port}` } })
  const cache = runningCache(t, consulApiOf(settings.mirror))
  return { catalog, settings, cache, clock: new FakeClock(), log: new RecordingLog(), metrics: new RecordingMetrics() }
}

void t.test('the mirror copies nothing until the data would be protected here', async t => {
  const deps = await open(t)
  const seen: string[] = []
  const results = [false, true]
  const check = async (_source: unknown, isRunning: boolean) => {
    seen.push(isRunning ? 'check again' : 'check')
    return results.shift()
  }
  const ignore = (): void => undefined
  const running = startMirroring({
    ...deps,
    protection: { check, clear: ignore },
    failures: { clear: ignore, failed: ignore, succeeded: ignore },
    onStarted: ignore,
    beforeCopying: () => seen.push('copy'),
  } as never)
  for (const expected of [['check'], ['check', 'check', 'copy'], ['check', 'check', 'copy', 'check again']]) {
    await nextTurn()
    t.strictSame(seen, expected)
    await deps.clock.advance(5000)
  }
  running.close()
})

void t.test('the export runs only if it is enabled', async t => {
  const deps = await open(t)
  const exporting = new MirrorExport({ ...deps, anyone: async () => [] })
  const problems = () => exporting.problems(unrestrictedCaller)
  const disabled = exporting.start(deps.settings.mirror, deps.cache)
  await nextTurn()
  await deps.clock.advance(60_000)
  t.strictSame(problems(), [])
  disabled.close()
  const enabled = exporting.start({ ...deps.settings.mirror, export: true }, deps.cache)
  await until('there is a problem', async () => {
    await deps.clock.advance(1000)
    return problems().length > 0
  })
  t.match(problems(), [{ code: 'export-failing' }], 'the stub of Consul has no routes')
  enabled.close()
})

/** Runs one round of the export. Returns whether it has looked up what is public here. */
async function consultsPermissions(t: Test, allowUnprotected: boolean, hasQuorum = true): Promise<boolean> {
  const lists = ['internal/ui/nodes', 'agent/members']
  const deps = await open(
    t,
    Object.fromEntries(lists.map(one => [`GET /v1/${one}`, { body: [{ Node: 'a', Name: 'a' }] }])),
  )
  t.capture(deps.catalog, 'barrier', () => (hasQuorum ? Promise.resolve() : Promise.reject(new Error('no quorum'))))
  let isConsulted = false
  const anyone = async () => {
    isConsulted = true
    return []
  }
  const exporting = new MirrorExport({ ...deps, anyone })
  const running = exporting.start(
    {
      ...deps.settings.mirror,
      export: true,
      allowUnprotected,
    },
    deps.cache,
  )
  t.teardown(() => {
    running.close()
  })
  await until(
    'the round has ended',
    () => deps.metrics.now('mirror.exported_nodes') === 0 || exporting.problems(unrestrictedCaller).length > 0,
  )
  return isConsulted
}

void t.test('a round of the export ends early on a server without a quorum', async t => {
  t.equal(await consultsPermissions(t, false, false), false)
})

void t.test('the export protects data unless allow_unprotected is set', async t => {
  t.equal(await consultsPermissions(t, false), true)
  t.equal(await consultsPermissions(t, true), false)
})
