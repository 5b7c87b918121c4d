import t from 'tap'
import { waitForOwnTokens } from '../../../src/backup/schedule/own-tokens.js'
import { addToken } from '../../acl/store/requests.js'
import { openCatalog, uuid } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'

for (const isCreated of [true, false])
  void t.test(
    `the first snapshot waits for a token in the files, for a limited time; created: ${isCreated}`,
    async t => {
      const clock = new FakeClock()
      const { catalog } = await openCatalog(t)
      const tokens = { ...settingsWith().acl.tokens, dns: uuid('1') }
      const waited = waitForOwnTokens(catalog, tokens, clock, new AbortController().signal).then(() =>
        clock.monotonic(),
      )
      await clock.advance(950)
      if (isCreated) await addToken(catalog, { secret: tokens.dns })
      await clock.advance(20_000)
      t.equal(await waited, isCreated ? 1000 : 20_000)
    },
  )
