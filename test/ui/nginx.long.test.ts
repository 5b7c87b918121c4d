import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { loopbackAddress } from '../support/loopback-address.js'
import { run } from '../support/run.js'
import { fencedBlocks } from '../support/shell-document.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'

t.test('nginx with the config from docs/web-ui.md proxies the web UI and its event stream', async t => {
  const page = fs.readFileSync('docs/web-ui.md', 'utf8')
  const settings = fencedBlocks(page, 'json5').find(({ text }) => text.includes('allowed_hosts'))
  const agent = await startAgent(t, { dev: true, conf: { 'page.json5': settings?.text } })
  const [lines] = fencedBlocks(page, 'nginx')
  const directory = temporaryDirectory(t)
  const address = await loopbackAddress()
  fs.writeFileSync(
    path.join(directory, 'nginx.conf'),
    `daemon off; pid nginx.pid; error_log stderr; events {}
http { access_log off; server { listen ${address}:8080; ${lines?.text.replace(':8500', `:${agent.http}`)} } }`,
  )
  const nginx = spawn('nginx', ['-p', directory, '-c', 'nginx.conf'], { stdio: 'ignore' })
  const ended = new Promise(resolve => nginx.once('close', resolve))
  t.teardown(async () => {
    nginx.kill()
    await ended
  })
  const get = async (where: string): Promise<string> =>
    (await run('curl', ['-sSLN', '-m', '3', '-H', 'Host: muster.example.com', `http://${address}:8080${where}`])).out
  await until('nginx serves the UI', async () => (await get('/ui/')).includes('<title>muster'))
  t.match(await get('/v1/agent/stream?watch=/v1/status/leader'), /^event: answer\ndata: \{"watch":0,"status":200/m)
})
