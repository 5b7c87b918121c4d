// @requires python3-consul
import path from 'node:path'
import type { Test } from 'tap'
import { run } from '../../../support/run.js'
import type { Open } from '../target.js'

/** Tests an agent with Debian's `python3-consul`. The script prints one line of JSON for each check. */
export async function pythonConsul(t: Test, open: Open): Promise<void> {
  const { host, port, node, nodes } = await open(t)
  const { code, out, err } = await run('/usr/bin/python3', [
    path.resolve('test/system/clients/cases/python_consul.py'),
    host,
    String(port),
    node,
    ...nodes,
  ])
  const lines = out
    .split('\n')
    .filter(line => line !== '')
    .map(line => JSON.parse(line) as { what: string; ok: boolean; detail: string })
  for (const { what, ok, detail } of lines) t.ok(ok, `${what} ${detail}`)
  t.ok(lines.length > 30, `${lines.length} checks ran`)
  t.equal(code, 0, err)
}
