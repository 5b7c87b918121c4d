import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { muster, musterProcess } from '../support/muster.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { startWebServer } from '../support/web-server.js'

function fileOf(t: Test, content: object): string {
  const file = path.join(temporaryDirectory(t), 'web.json')
  fs.writeFileSync(file, JSON.stringify(content))
  return file
}

t.test('muster check runs checks once; its exit code is the worst status, not counting tag-setting checks', async t => {
  const web = await startWebServer(t)
  const down = await startWebServer(t)
  down.status = 503
  const http = (port: number) => ({ http: `http://127.0.0.1:${port}/`, interval: '1h', failures_before_critical: 3 })
  const file = fileOf(t, {
    service: { name: 'web', checks: [http(web.port), { ttl: '5s' }], tags_from_checks: { primary: http(down.port) } },
    check: { name: 'port', tcp: `127.0.0.1:${down.port}`, interval: '1h' },
  })
  const { code, out } = await muster(['check', file])
  t.equal(code, 0)
  t.match(
    out,
    /^Status +Service +Check +Time +Reason\npassing +web +service:web:1 +\S+s +HTTP GET .*200 OK Output: ok\n/,
  )
  t.match(out, /skipped +web +service:web:2 +- +ttl checks need an agent\ncritical +web +tag primary .*503/)
  t.match(out, /\npassing +- +port .*\n2 passing, 1 skipped, 1 tag check not counted\n$/)
  t.equal(web.requests, 1)
  web.status = 429
  t.equal((await muster(['check', path.dirname(file)])).code, 1)
  web.status = 500
  const json = await muster(['check', 'web.json', '-format=json'], { cwd: path.dirname(file) })
  t.equal(json.code, 2)
  t.match(JSON.parse(json.out), [
    {
      CheckID: 'service:web:1',
      ServiceID: 'web',
      Type: 'http',
      Status: 'critical',
      Took: Number,
      Origin: /web\.json:1$/,
    },
    { Status: 'skipped' },
    { Tag: 'primary' },
    { CheckID: 'port', Status: 'passing' },
  ])
})

t.test('muster check runs script checks, and reports a script that times out as critical', async t => {
  const script = (name: string, line: string, more = {}) => ({
    name,
    args: ['sh', '-c', line],
    interval: '1h',
    ...more,
  })
  const file = fileOf(t, {
    checks: [script('warns', 'echo low; exit 1'), script('hangs', 'kill -STOP $$', { timeout: '100ms' })],
  })
  t.match(await musterProcess(['check', file]), {
    code: 2,
    out: /warning +- +warns +\S+ +low\ncritical +- +hangs .*Timed out/,
  })
})

t.test('muster check runs no health check if a config file is invalid', async t => {
  const web = await startWebServer(t)
  const check = { name: 'a', http: `http://127.0.0.1:${web.port}/`, interval: '1h' }
  const invalid = await muster(['check', fileOf(t, { check }), fileOf(t, { service: { nmae: 'x' } })])
  t.match(invalid, { code: 2, out: /^$/, err: /web\.json:1:\d+ error unknown-key/ })
  t.equal(web.requests, 0)
  t.match(await muster(['check', path.join(temporaryDirectory(t), 'none')]), { code: 2, err: /none/ })
  t.match(await muster(['check', fileOf(t, {})]), { code: 0, err: /no checks/ })
  t.match(await muster(['check']), { code: 1, err: /muster checks/ })
})
