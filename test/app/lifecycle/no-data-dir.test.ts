// Without a data directory, its paths would be relative to the working directory.
import fs from 'node:fs'
import t from 'tap'
import { PersistedTokens } from '../../../src/app/startup/persisted-tokens.js'
import { openClusterKey } from '../../../src/app/cluster/agent-rpc.js'
import { openKeyring } from '../../../src/app/startup/keyring-file.js'
import { persistRole } from '../../../src/app/startup/role-file.js'
import { settingsWith } from '../../http/support/settings.js'
import { testKeys } from '../../support/identity.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('an agent without a data directory writes no token, key or role into the working directory', async t => {
  const { acl, encryption } = settingsWith()
  const settings = settingsWith({
    dataDir: '',
    dev: false,
    hasNoRole: false,
    server: true,
    acl: { ...acl, enabled: true, tokenPersistence: 'all' },
    encryption: { ...encryption, encrypt: testKeys.one },
  })
  const previous = process.cwd()
  const directory = temporaryDirectory(t)
  process.chdir(directory)
  try {
    new PersistedTokens(settings).set('agent', 'secret', true)
    const key = openClusterKey(settings, new RecordingLog())
    key.setSource(() => 'secret')
    key.prove('method', {})
    openKeyring(settings, new RecordingLog())
    persistRole(settings)
  } finally {
    process.chdir(previous)
  }
  t.strictSame(fs.readdirSync(directory), [])
})
