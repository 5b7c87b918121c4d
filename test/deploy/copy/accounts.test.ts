// @requires root setpriv
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import t, { type Test } from 'tap'
import { Site } from './support.js'

const account = (uid: number): string => `setpriv --reuid=${uid} --regid=4000 --clear-groups`
const ci = { user: 'ci' }

/** Root owns the target, and the group of the account may write to it. */
function sharedSite(t: Test): Site {
  const same = { gains: 'x', loses: 'x', hidden: 'x' }
  const site = new Site(
    t,
    { common: { ...same, sub: { a: 'new' }, added: { a: 'x' } }, hosts: { web: { REVISION: '' } } },
    { common: { ...same, sub: { a: 'old' }, gone: { a: '' } }, hosts: { web: { REVISION: 'old' } } },
  )
  const share = 'chgrp -R 4000 . && chmod -R g+w . && find . -type d -exec chmod g+s {} +'
  execFileSync('sh', ['-c', share], { cwd: site.at('target') })
  site.chmod({ 'source/common/gains': 0o755, 'target/common/loses': 0o775, 'target/common/hidden': 0o600 })
  site.env.AS = account(4001)
  return site
}

void t.test('accounts that may write the files but do not own them deploy in turn', async t => {
  const site = sharedSite(t)
  t.equal(await site.deploy(ci), undefined)
  t.strictSame(site.files('target'), site.files('source'))

  site.env.AS = account(4002)
  site.chmod({ 'source/common/added/a': 0o755 })
  t.equal(await site.deploy(ci), undefined)
  t.strictSame(site.files('target'), site.files('source'))
})

for (const [directory, mode, missing] of [
  ['', 0o700],
  ['', 0o755, 'common'],
  ['hosts', 0o755, 'hosts/web'],
  ['hosts/web', 0o755],
  ['common/sub', 0o755],
  ['common/sub', 0o1777],
] as const)
  void t.test(`an account is rejected before any change if /${directory} has mode ${mode.toString(8)}`, async t => {
    const site = sharedSite(t)
    if (missing !== undefined) fs.rmSync(site.at(`target/${missing}`), { recursive: true })
    site.chmod({ [`target/${directory}`]: mode })
    const before = site.files('target')
    t.match(await site.copy('revision', ci), { cause: 'permission', hint: /-sudo.*-user/ })
    t.strictSame(site.files('target'), before)
  })
