import t from 'tap'
import { RunRecord } from '../../../src/model/run-record.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { checkOf, Gate } from './support.js'

const directory = temporaryDirectory(t)

/** Plays a script on a new host. Returns whether the failing check of its instance may be excused as a standby's. */
function mayBeStandby(script: string): boolean {
  const gate = new Gate(directory, { revision: null })
  let instance: { group: string; service: string } | undefined
  let check: { key: string; runs: RunRecord; isCritical: boolean } | undefined
  let count = 0
  gate.checks = () => (instance && check ? [checkOf({ ...instance, ...check })] : [])
  gate.instances = () => (instance ? [{ ...instance, isUp: check?.isCritical !== true }] : [])
  const run = (result: 'passing' | 'critical') => {
    if (check === undefined) throw new Error('there is no check')
    gate.run(check.runs, result)
    check.isCritical = result === 'critical'
  }
  const newCheck = () => (check = { key: `c${++count}`, runs: new RunRecord(), isCritical: true })
  const words: Record<string, () => unknown> = {
    'add': () => [(instance = { group: 'db', service: 'db' }), newCheck()],
    'add-unchecked': () => (instance = { group: 'db', service: 'db' }),
    'add-to-node': () => [(instance = { group: 'service ', service: '' }), newCheck()],
    'edit': newCheck,
    'new-id': () => [(instance = { group: 'db-1', service: 'DB' }), newCheck()],
    'new-name': () => [(instance = { group: 'db', service: 'database' }), newCheck()],
    'remove': () => [(instance = undefined), (check = undefined)],
    'pass': () => run('passing'),
    'fail': () => run('critical'),
    'empty': () => gate.load(''),
    'revision': () => gate.load(`r${++count}`),
    'restart': () => [check && (check.runs = new RunRecord()), gate.restart()],
    'reboot': () => [check && (check.isCritical = true), words.restart?.()],
    'lose-records': () => [gate.records.served.clear(), words.restart?.()],
  }
  for (const word of script.split(' ')) {
    const action = words[word]
    if (action === undefined) throw new Error(`unknown word ${word}`)
    action()
    gate.poll()
    gate.poll()
  }
  const [finding, ...others] = gate.report.own.suspects
  if (finding?.state !== 'failed' || others.length > 0) throw new Error(`no check has failed after: ${script}`)
  return finding.digest !== undefined
}

t.test('the new check of an instance that was not in DNS may be that of a standby', async t => {
  for (const script of [
    'empty add revision fail',
    'add fail empty revision fail empty revision fail',
    'add revision fail restart fail empty revision fail reboot fail',
    'add revision fail empty edit revision fail',
    'add revision pass fail empty edit revision fail',
    'add revision pass empty remove revision empty add revision fail',
    'revision lose-records empty add revision fail',
  ])
    t.equal(mayBeStandby(script), true, script)
})

t.test('no edit excuses an instance that was in DNS, and no check of a node is excused', async t => {
  for (const script of [
    'empty add-to-node revision fail',
    'add revision pass empty fail revision fail',
    'add revision pass edit fail revision fail',
    'add revision pass empty edit revision fail restart fail',
    'add revision pass empty edit revision fail empty edit revision fail',
    'add revision pass empty fail revision fail empty edit revision fail',
    'add revision pass empty remove restart add revision fail',
    'add revision pass reboot edit revision fail',
    'add revision pass empty new-id revision fail empty revision fail',
    'add revision pass empty new-name revision fail empty revision fail',
    'add-unchecked revision empty edit revision fail',
    'add revision pass edit fail lose-records fail',
  ])
    t.equal(mayBeStandby(script), false, script)
})
