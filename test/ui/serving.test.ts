import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent } from '../support/agent-process.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** The maximum transfer size of the web UI, in bytes. */
const maxWeight = 120_000

void t.test('the web UI is small and cacheable, and its CSP allows only its own files', async t => {
  const agent = await startAgent(t, { dev: true })
  const root = await agent.api('/', { redirect: 'manual' })
  t.strictSame([root.status, root.headers.get('location')], [301, '/ui/'])
  const index = await agent.api('/ui/')
  const policy = index.headers.get('content-security-policy') ?? ''
  t.match(policy, "default-src 'none'")
  t.notMatch(policy, /unsafe|https?:|\*/)
  t.equal(index.headers.get('cache-control'), 'no-cache')
  const html = await index.text()
  t.notMatch(html, /<script(?![^>]* src=)|<style|style=|\son\w+=/, 'no inline scripts or styles')

  const files = [...html.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, file = '']) => file)
  t.equal(files.length, 3)
  let weight = html.length
  for (const file of files) {
    const { headers } = await agent.api(`/ui/${file}`, { headers: { 'Accept-Encoding': 'gzip' } })
    t.strictSame(
      [headers.get('content-encoding'), headers.get('cache-control')],
      ['gzip', 'public, max-age=31536000, immutable'],
    )
    weight += Number(headers.get('content-length'))
  }
  t.ok(weight > 10_000 && weight < maxWeight, `${weight} bytes`)
  const old = await agent.api('/ui/dc1/services/web', { redirect: 'manual' })
  t.equal(old.headers.get('location'), '/ui/#/services/web?dc=dc1', "URLs of Consul's UI redirect")
  t.equal((await agent.api('/ui/nothing.js')).status, 404)

  const head = await agent.api('/ui/', { method: 'HEAD' })
  t.strictSame([head.status, head.headers.get('content-length')], [200, index.headers.get('content-length')])
  t.equal(await head.text(), '')
  t.equal((await agent.api('/v1/agent/self', { method: 'HEAD' })).status, 405, "the API rejects HEAD, like Consul's")
})

void t.test('allow_write_http_from does not restrict HEAD requests for the web UI', async t => {
  const agent = await startAgent(t, {
    dev: true,
    conf: { 'http.json': { http_config: { allow_write_http_from: ['192.0.2.0/24'] } } },
  })
  t.equal((await agent.api('/ui/', { method: 'HEAD' })).status, 200)
  t.equal((await agent.api('/v1/agent/leave', { method: 'PUT' })).status, 403)
})

void t.test('the web UI can be served under another path, replaced or disabled', async t => {
  const folder = temporaryDirectory(t)
  fs.writeFileSync(path.join(folder, 'index.html'), '<h1>ours</h1>')
  const agent = await startAgent(t, {
    flags: [`-ui-dir=${folder}`],
    conf: { 'ui.json': { ui_config: { content_path: '/tools/muster/' } } },
  })
  t.equal((await agent.api('/', { redirect: 'manual' })).headers.get('location'), '/tools/muster/')
  t.equal(await (await agent.api('/tools/muster/')).text(), '<h1>ours</h1>')
  t.equal((await agent.api('/ui/')).status, 404)
  await agent.stop()

  const without = await startAgent(t, { conf: { 'ui.json': { ui_config: { enabled: false } } } })
  t.equal(await (await without.api('/')).text(), 'Consul Agent')
  t.equal((await without.api('/ui/')).status, 404)
})
