import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { readJoinTokenFile, readSecretFile } from '../../../src/declared/kinds/secret-file.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

function fileWith(t: Test, content: string): string {
  const file = path.join(temporaryDirectory(t), 'secret')
  fs.writeFileSync(file, content, { mode: 0o600 })
  return file
}

void t.test('a secret file is rejected if its group or others have any access', needs('file modes'), async t => {
  const secret = randomUUID()
  const file = fileWith(t, `${secret}\n`)
  t.equal(readSecretFile(file), secret)
  for (const mode of [0o640, 0o620, 0o604, 0o602]) {
    fs.chmodSync(file, mode)
    for (const read of [readSecretFile, readJoinTokenFile])
      t.throws(() => read(file), /is accessible to users other than its owner/, `${read.name}, ${mode.toString(8)}`)
  }
})

void t.test('a secret file that is missing, empty or not a UUID is rejected', needs('file modes'), async t => {
  for (const content of ['', 'hunter2']) {
    const file = fileWith(t, content)
    t.throws(() => readSecretFile(file), { code: 'SECRET_FILE', message: `${file} does not contain a UUID` })
  }
  t.throws(() => readSecretFile(path.join(temporaryDirectory(t), 'none')), { code: 'SECRET_FILE' })
})
