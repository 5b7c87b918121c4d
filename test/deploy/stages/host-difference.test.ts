import path from 'node:path'
import t from 'tap'
import { compareTarget } from '../../../src/config/plan/compare.js'
import { hostDifference } from '../../../src/deploy/stages/host-difference.js'
import { OtherFiles } from '../../../src/deploy/stages/other-files.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

void t.test('a template reads a new key if its text names a key that the host starts to declare', async t => {
  const config = (...keys: string[]) => ({
    'a.json': JSON.stringify({
      kv: keys.map(key => ({ key: `app/${key}`, value: String(keys.length) })),
      templates: ['old', 'new', 'none'].map(key => ({ destination: `/run/${key}`, contents: `{{key "app/${key}"}}` })),
    }),
  })
  const directory = temporaryDirectory(t, { before: config('old'), after: config('old', 'new') })
  const side = (name: string) => {
    const root = path.join(directory, name)
    return { root, checkout: root, paths: [root] }
  }
  const target = { host: 's', before: side('before'), after: side('after') }
  const { readersOfNewKeys } = hostDifference(target, compareTarget(target, {}).comparison, new OtherFiles())
  t.strictSame(
    readersOfNewKeys.map(name => path.basename(name)),
    ['new'],
  )
})
