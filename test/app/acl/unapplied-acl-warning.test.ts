import t from 'tap'
import { Catalog } from '../../../src/catalog/index.js'
import { initializeAcls, type DeclaredAclEntry } from '../../../src/acl/store/index.js'
import { putDeclaredObject } from '../../../src/acl/store/commands/declare.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { ProblemList } from '../../../src/app/problems/problem-list.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { warnAboutUnappliedAcls } from '../../../src/app/acl/unapplied-acl-warning.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const policy = (name: string, line: number): DeclaredAclEntry => ({
  definition: { kind: 'policy', name, description: '', rules: '', datacenters: [] },
  location: `conf/acl.hcl:${line}`,
})

t.test('a server warns if ACL objects declared in its config files do not appear in the catalog', async t => {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  await catalog.execute(initializeAcls({ now: clock.now() }))
  let changed = deferred<void>()
  const declared = {
    entries: [policy('ops', 1)] as readonly DeclaredAclEntry[],
    get changed() {
      return changed.promise
    },
  }
  const rewrite = (...entries: readonly DeclaredAclEntry[]): void => {
    declared.entries = entries
    changed.resolve()
    changed = deferred()
  }
  const log = new RecordingLog()
  const problems = new ProblemList(new RecordingMetrics())
  const warning = warnAboutUnappliedAcls({ catalog, declared, clock, log, problems })
  const [ops] = declared.entries
  if (ops !== undefined)
    await catalog.execute(
      putDeclaredObject(ops.definition, {
        location: ops.location,
        server: 'another',
        now: clock.now(),
        secretOf: () => '',
        assertSelector: () => undefined,
      }),
    )
  await clock.advance(20_000)
  t.strictSame(log.lines, [], 'another server has applied the same policy')
  rewrite(policy('ops', 1), policy('more', 5))
  await clock.advance(9000)
  t.strictSame(log.lines, [], 'no warning during the grace period')
  t.equal(problems.summary(), '')
  await clock.advance(60_000)
  t.match(log.lines, [{ level: 'warn', fields: { at: 'conf/acl.hcl:5', count: 1 } }])
  t.equal(log.lines.length, 1)
  t.equal(problems.summary(), 'acl-unapplied')
  rewrite()
  await clock.advance(60_000)
  t.equal(problems.summary(), '')
  warning.close()
  t.equal(log.lines.length, 1)
})
