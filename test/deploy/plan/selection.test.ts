import t from 'tap'
import { selectHosts, type Candidates, type HostPatterns, type OtherAgent } from '../../../src/deploy/plan/selection.js'

const agent = (name: string, fields: Partial<OtherAgent> = {}): OtherAgent => ({
  name,
  isAlive: true,
  target: '/d',
  runsCommit: false,
  ...fields,
})

const select = (candidates: Partial<Candidates>, patterns: Partial<HostPatterns> = {}) =>
  selectHosts(
    { directories: ['db'], agents: [], hasFleetFile: false, isTarget: one => one === '/d', ...candidates },
    { first: [], skip: [], overwrite: [], ...patterns },
  )

t.test('an agent without a directory is a host if deploy.json5 or its revision makes it one', async t => {
  const failed = agent('a', { isAlive: false })
  const table: readonly (readonly [string, Partial<Candidates>, Partial<HostPatterns>, string])[] = [
    ['a bare agent', { agents: [agent('a')] }, {}, 'db'],
    ['it runs a commit', { agents: [agent('a', { runsCommit: true })] }, {}, 'a db'],
    ['with the file', { agents: [agent('a')], hasFleetFile: true }, {}, 'a db'],
    ['another target', { agents: [agent('a', { target: '/x' })], hasFleetFile: true }, {}, 'db'],
    ['no target', { agents: [agent('a', { target: undefined })], hasFleetFile: true }, {}, 'db'],
    ['a name that is a path', { agents: [agent('../a'), agent('*')], hasFleetFile: true }, {}, 'db'],
    ['it has failed', { agents: [failed], hasFleetFile: true }, { skip: ['a'] }, 'db'],
    ['-first repairs it', { agents: [failed], hasFleetFile: true }, { first: ['a'] }, 'a db'],
    ['also without a cluster', { agents: undefined, hasFleetFile: true }, { first: ['a', 'DB'] }, 'a db'],
  ]
  for (const [title, candidates, patterns, hosts] of table)
    t.equal(select(candidates, patterns).hosts.join(' '), hosts, title)
})

t.test('the flags accept patterns, and reject what they cannot mean', async t => {
  const hosts = ['db', 'Web-1', 'web-2']
  t.hasStrict(select({ directories: hosts }, { first: ['web-2', 'WEB-*'], skip: ['d?'], overwrite: ['*2'] }), {
    first: ['web-2', 'Web-1'],
    skipped: ['db'],
    overwritten: ['web-2'],
  })
  const table: readonly [string[], Partial<HostPatterns>, { message: RegExp; hint?: RegExp }][] = [
    [hosts, { first: ['wbe-2'] }, { message: /-first: no host/, hint: /"web-2"/ }],
    [hosts, { skip: ['db,web-2'] }, { message: /-skip: no host/, hint: /repeat -skip/ }],
    [hosts, { overwrite: ['x*'] }, { message: /-overwrite: no host/ }],
    [hosts, { first: ['db'], skip: ['d*'] }, { message: /both name db/ }],
    [hosts, { skip: ['*'] }, { message: /leaves no host/ }],
    [['a*', 'b'], {}, { message: /"hosts\/a\*" has \* or \?/ }],
    [[], {}, { message: /no directory hosts\/NAME/, hint: /-init/ }],
  ]
  for (const [directories, patterns, error] of table)
    t.throws(() => select({ directories }, patterns), { code: 'DEPLOY_HOSTS', hint: /./, ...error })
})
