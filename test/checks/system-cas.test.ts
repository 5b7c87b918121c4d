// @requires posix
import fs from 'node:fs'
import { createServer } from 'node:https'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { listening } from '../support/listening.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { testCa } from '../support/test-ca.js'
import { until } from '../support/until.js'

void t.test('checks trust the CAs in SSL_CERT_FILE and SSL_CERT_DIR, and a reload reads them again', async t => {
  const cas = { bundled: testCa('Bundled'), listed: testCa('Listed'), added: testCa('Added') }
  const folder = temporaryDirectory(t, {
    'bundle.pem': cas.bundled.ca,
    'first': { 'README': 'no certificate', 'damaged.pem': cas.added.ca.slice(0, 200) },
    'second': { 'listed.crt': cas.listed.ca },
  })
  const at = (name: string) => path.join(folder, name)
  fs.symlinkSync('nowhere', at('first/broken.pem'))
  const checks = []
  for (const [name, ca] of Object.entries(cas)) {
    const server = createServer(ca.sign(name), (_, response) => response.end())
    checks.push({ name, http: `https://127.0.0.1:${await listening(t, server)}/`, interval: '1s' })
  }
  const env = { SSL_CERT_FILE: at('bundle.pem'), SSL_CERT_DIR: ['first', 'absent', 'second'].map(at).join(':') }
  const agent = await startAgent(t, { dev: true, env, conf: { 'checks.json': { checks } } })
  const passOnly = (names: string) =>
    until(`only ${names} pass`, async () => {
      const all = Object.values((await (await agent.api('/v1/agent/checks')).json()) as Record<string, Check>)
      const passing = all.filter(({ Status }) => Status === 'passing').map(({ Name }) => Name)
      return all.every(({ Output }) => Output !== '') && passing.sort().join() === names
    })
  t.ok(await passOnly('bundled,listed'))
  fs.appendFileSync(at('bundle.pem'), cas.added.ca)
  fs.rmSync(at('second/listed.crt'))
  await agent.api('/v1/agent/reload', { method: 'PUT' })
  t.ok(await passOnly('added,bundled'))
})

interface Check {
  Name: string
  Status: string
  Output: string
}
