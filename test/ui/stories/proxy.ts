import http from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent, type AgentProcess } from '../../support/agent-process.js'
import { visit } from '../support/browser.js'

/** Behind a proxy that serves the agent under a path prefix, the UI finds the API and shows changes. */
export async function belowPath(t: Test, browser: Browser): Promise<void> {
  const agent = await startAgent(t, { dev: true })
  const { page, errors } = await visit(
    browser,
    { http: await startProxy(t, agent, '/muster') },
    { path: '/muster/ui/' },
  )
  await page.getByText('In the catalog').waitFor()
  await page.getByRole('link', { name: 'Services', exact: true }).click()
  await agent.api('/v1/agent/service/register', { method: 'PUT', body: '{"Name": "web"}' })
  await page.getByRole('link', { name: 'web' }).waitFor()
  t.match(page.url(), /\/muster\/ui\/#\/services$/)
  t.strictSame(errors, [])
}

/** Forwards requests under `path` without that prefix, and responds 404 to others. Resolves with its port. */
async function startProxy(t: Test, agent: AgentProcess, path: string): Promise<number> {
  const server = http.createServer((request, response) => {
    const { method, headers, url = '' } = request
    if (!url.startsWith(`${path}/`)) {
      response.writeHead(404).end()
      return
    }
    const onward = http.request(
      { host: '127.0.0.1', port: agent.http, method, headers, path: url.slice(path.length) },
      upstream => {
        response.writeHead(upstream.statusCode ?? 502, upstream.headers)
        upstream.pipe(response)
      },
    )
    onward.on('error', () => response.destroy())
    response.on('close', () => onward.destroy())
    request.pipe(onward)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    server.closeAllConnections()
    server.close()
  })
  return (server.address() as AddressInfo).port
}
