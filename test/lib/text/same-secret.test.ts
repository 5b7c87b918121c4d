import t from 'tap'
import { sameSecret } from '../../../src/lib/text/same-secret.js'

void t.test('two secrets are the same only if all their bytes are', async t => {
  t.ok(sameSecret('sécret', 'sécret'))
  for (const other of ['', 'sécre', 'sécrets', 'sécreT', 'secret']) t.notOk(sameSecret('sécret', other), other)
})
