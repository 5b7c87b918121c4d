import path from 'node:path'
import t from 'tap'
import { cloneToken, deleteToken, initializeAcls } from '../../../src/acl/store/index.js'
import { diskProblems } from '../../../src/app/problems/disk-problems.js'
import { initialTokenProblems } from '../../../src/app/problems/token-problems.js'
import { Catalog } from '../../../src/catalog/index.js'
import { consulVersions } from '../../../src/consul-version.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { uuid } from '../../cluster/membership/samples.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'

const disk = (sizeMb: number, freeMb: number, ffree = 1000) => ({
  bsize: 1e6,
  blocks: sizeMb,
  bavail: freeMb,
  files: 1000,
  ffree,
})

void t.test('a nearly full disk is one problem, whose severity depends on what is left', async t => {
  const table: [Record<string, ReturnType<typeof disk>>, string[]][] = [
    [{ data: disk(100_000, 2000) }, []],
    [{ data: disk(100_000, 1000) }, ['disk-nearly-full data']],
    [{ data: disk(100_000, 100) }, ['disk-full data']],
    [{ data: disk(200, 50) }, []],
    [{ data: disk(200, 5), store: disk(200, 5) }, ['disk-nearly-full store']],
    [{ data: disk(200, 50), etcd: disk(200, 50) }, ['disk-full etcd']],
    [{ data: disk(200, 0), etcd: disk(100_000, 1000) }, ['disk-full data']],
    [{ data: disk(200, 100, 3) }, ['disk-full data']],
    [{ data: { ...disk(200, 100, 0), files: 0 } }, []],
  ]
  for (const [disks, expected] of table) {
    const usageOf = (directory: string) => {
      const usage = disks[path.basename(directory)]
      if (usage === undefined) throw new Error('ENOENT')
      return usage
    }
    const problems = diskProblems('data', usageOf)(unrestrictedCaller)
    t.strictSame(
      problems.map(({ code, subject }) => `${code} ${path.basename(subject)}`),
      expected,
    )
  }
})

void t.test('a previous initial_management token is a problem until it is deleted', async t => {
  const clock = new FakeClock()
  const catalog = await Catalog.open({ store: openMemoryStore({ clock }), clock })
  const ids = (digit: string) => ({ accessor: uuid(`a${digit}`), secret: uuid(`5${digit}`) })
  const first = ids('1')
  const second = ids('2')
  const problems = initialTokenProblems(catalog, second.secret)
  await catalog.execute(initializeAcls({ now: 0, initial: first }))
  await catalog.execute(cloneToken(first.accessor, '', ids('3'), 0))
  t.strictSame(problems(unrestrictedCaller), [], 'no leader has the new value yet')
  t.strictSame(initialTokenProblems(catalog, '')(unrestrictedCaller), [], 'the setting was only removed')

  await catalog.execute(initializeAcls({ now: 0, initial: second, consul: consulVersions['1.21'] }))
  for (const source of [problems, initialTokenProblems(catalog, '')]) {
    const found = source(unrestrictedCaller)
    t.equal(found.length, 1)
    t.match(found[0], { code: 'acl-previous-token', remedy: `acl token delete -id=${first.accessor}` })
    t.notMatch(JSON.stringify(found), first.secret)
  }
  t.notMatch(JSON.stringify(problems(callerAllowed())), first.accessor)
  await catalog.execute(deleteToken(first.accessor, second.secret))
  t.strictSame(problems(unrestrictedCaller), [])
})
