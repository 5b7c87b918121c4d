import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startApiStub } from '../../support/api-stub.js'
import { assertPrivateMode } from '../../support/file-mode.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { runCommand } from './command-line.js'

t.test('muster login names the first missing flag, and writes the token to a file with mode 0600', async t => {
  const dir = temporaryDirectory(t)
  const [jwt, blank, sink] = ['jwt', 'blank', 'sink'].map(name => path.join(dir, name)) as [string, string, string]
  writeFileSync(jwt, ' a.b.c\n')
  writeFileSync(blank, '\n')
  const stub = await startApiStub(t, { 'POST /v1/acl/login': { body: { SecretID: 's3cret' } } })
  const login = (...args: string[]) => runCommand(stub, ['login', ...args])
  t.match(await login(), { code: 1, err: "Missing required '-method' flag\n" })
  t.match(await login('-method=ci'), { code: 1, err: "Missing required '-token-sink-file' flag\n" })
  const to = ['-method=ci', `-token-sink-file=${sink}`]
  t.match(await login(...to), { code: 1, err: "Missing required '-bearer-token-file' flag\n" })
  t.match(await login(...to, `-bearer-token-file=${blank}`), { code: 1, err: `No bearer token found in ${blank}\n` })
  t.match(await login(...to, `-bearer-token-file=${dir}/none`), { code: 1, err: /^Error reading bearer token file: / })
  t.strictSame(stub.requests, [])
  t.strictSame(await login(...to, `-bearer-token-file=${jwt}`, '-meta', 'a=b'), { code: 0, out: '', err: '' })
  t.strictSame(stub.requests, ['POST /v1/acl/login {"AuthMethod":"ci","BearerToken":"a.b.c","Meta":{"a":"b"}}'])
  t.equal(readFileSync(sink, 'utf8'), 's3cret')
  assertPrivateMode(t, sink)
})
