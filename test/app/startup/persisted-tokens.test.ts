import fs from 'node:fs'
import t from 'tap'
import { PersistedTokens } from '../../../src/app/startup/persisted-tokens.js'
import { settingsWith } from '../../http/support/settings.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('a token reaches the disk only with ACLs and token persistence', async t => {
  for (const [enabled, tokenPersistence, expected] of [
    [true, 'all', ['acl-tokens.json']],
    [true, 'none', []],
    [false, 'all', []],
  ] as const) {
    const dataDir = temporaryDirectory(t)
    new PersistedTokens({ dataDir, acl: { ...settingsWith().acl, enabled, tokenPersistence } }).set('agent', 'a', true)
    t.strictSame(fs.readdirSync(dataDir), expected)
  }
})
