// @requires haproxy
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { defaultLoadersSync } from 'cosmiconfig'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { startEngine } from '../../support/scripted-engine.js'
import { blocksOf } from '../../support/shell-document.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

const example = (language: string): string => blocksOf('docs/containers.md', language)[0]?.text ?? ''

interface Compose {
  readonly services: { readonly web: { readonly labels: Record<string, string>; readonly ports: readonly string[] } }
}

t.test('with the Compose example in the docs, HAProxy routes requests only to healthy, running containers', async t => {
  const { labels, ports } = (defaultLoadersSync['.yaml']('compose.yaml', example('yaml')) as Compose).services.web
  const engine = await startEngine(t)
  const programs = temporaryDirectory(t)
  const address = `${await loopbackAddress()}:8080`
  // A stub for `docker compose kill -s SIGNAL haproxy`.
  fs.writeFileSync(path.join(programs, 'docker'), '#!/bin/sh\nkill -s "$4" "$(cat haproxy.pid)"\n', { mode: 0o755 })
  const agent = await startAgent(t, {
    dev: true,
    conf: { 'agent.hcl': example('hcl').replace('bind :8080', `bind ${address}`) },
    env: { DOCKER_HOST: engine.host, PATH: `${programs}:${process.env.PATH}` },
  })
  const config = path.join(agent.directory, 'haproxy/haproxy.cfg')
  await until('the template has rendered', () => fs.existsSync(config))
  // The image runs HAProxy with the same flags.
  const haproxy = spawn('haproxy', ['-W', '-db', '-f', config], { stdio: 'ignore' })
  const ended = once(haproxy, 'exit')
  t.teardown(async () => {
    haproxy.kill()
    await ended
  })
  const request = async () => (await fetch(`http://${address}/`, { headers: { connection: 'close' } })).text()
  await until('HAProxy listens', request)
  fs.writeFileSync(path.join(agent.directory, 'haproxy.pid'), String(haproxy.pid))
  const reaches = async (wanted: string): Promise<void> => {
    const what = `requests reach ${wanted}`
    await until(what, async () => [await request(), await request()].sort().join() === wanted)
    t.pass(what)
  }

  for (const name of ['web-1', 'web-2']) {
    const web = await startWebServer(t)
    web.body = name
    engine.start(name, { labels, ports: { [`${ports.join()}/tcp`]: [web.port] }, health: 'starting' })
  }
  engine.change('web-1', 'health_status: healthy', { health: 'healthy' })
  await reaches('web-1,web-1')
  engine.change('web-2', 'health_status: healthy', { health: 'healthy' })
  await reaches('web-1,web-2')
  engine.kill('web-1', 15)
  await reaches('web-2,web-2')
})
