import t from 'tap'
import { outdatedProblems } from '../../../src/app/problems/outdated-problems.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { previousRelease, version } from '../../../src/version.js'
import { callerAllowed } from '../../support/caller.js'

const subjects = (builds: readonly string[], caller = unrestrictedCaller) =>
  outdatedProblems(() => builds.map((build, at) => ({ name: `n${at}`, build })))(caller).map(({ subject }) => subject)

void t.test('only an agent that is older than the previous release is named, with the way out', async t => {
  t.strictSame(subjects([previousRelease, version, '0.100.0', '1.0.0', '', '0.7.9', '0.1.0']), ['n5', 'n6'])
  t.match(outdatedProblems(() => [{ name: 'c1', build: '0.7.0' }])(unrestrictedCaller), [
    { code: 'member-outdated', cause: /muster 0\.7\.0/, remedy: /stop all agents and upgrade them together/ },
  ])
})

void t.test('outdated agents beyond the first ten, and those that a token may not read, are counted', async t => {
  const many = Array.from({ length: 500 }, () => '0.7.0')
  t.strictSame(subjects(many).slice(9), ['n9', '490 more agents'])
  t.strictSame(subjects(many, callerAllowed()), ['500 agents'])
})
