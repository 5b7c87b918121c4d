import t from 'tap'
import { merge } from '../../src/config/combine/merge.js'
import { resolve } from '../../src/config/resolve/index.js'
import type { Environment } from '../../src/config/resolve/stated.js'

function resolved(value: Record<string, unknown>, environment: Partial<Environment> = {}) {
  const { settings, diagnostics } = resolve(merge([{ value }]), {
    hostname: 'n1',
    dev: false,
    interfaces: undefined,
    kindOf: () => 'nothing',
    ...environment,
  })
  return { snapshots: settings?.snapshots, found: diagnostics.map(one => `${one.severity}: ${one.message}`) }
}

const directory = '/backups'

t.test('snapshots need only a directory', async t => {
  t.strictSame(resolved({ snapshots: { directory } }), {
    snapshots: { directory, interval: 3_600_000, retain: 48 },
    found: [],
  })
  t.strictSame(resolved({ snapshots: { directory: '' } }).found, [], 'an empty one turns them off')
})

t.test('the shortest interval of snapshots is a minute', async t => {
  t.equal(resolved({ snapshots: { directory, interval: '1m' } }).snapshots?.interval, 60_000)
  for (const interval of ['59s', '0', '-1h'])
    t.strictSame(resolved({ snapshots: { directory, interval } }), {
      snapshots: undefined,
      found: [`error: "snapshots.interval" must be at least 1m, found "${interval}"`],
    })
})

t.test('an agent that saves no snapshots warns about the setting', async t => {
  for (const [value, environment, reason] of [
    [{ snapshots: { directory }, server: false }, {}, 'this is a client agent, and only servers save snapshots'],
    [{ snapshots: { directory } }, { dev: true }, 'with -dev nothing is written'],
    [{ snapshots: { retain: 3 } }, {}, '"snapshots.directory" is not set'],
  ] as const) {
    const { snapshots, found } = resolved(value, environment)
    t.equal(snapshots?.directory, '')
    t.strictSame(found, [`warning: "snapshots" is ignored: ${reason}`])
  }
  t.strictSame(resolved({ snapshots: { retain: 3 } }, { partial: true }).found, [], 'another file may complete it')
})
