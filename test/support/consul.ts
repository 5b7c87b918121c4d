import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { loopbackAddress } from './loopback-address.js'
import { run, type RunResult } from './run.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

/** The path of a real Consul: CONSUL_BINARY, or the first `consul` on the PATH; undefined if there is none. */
export const consulProgram: string | undefined = [
  process.env.CONSUL_BINARY ?? '',
  ...(process.env.PATH ?? '').split(path.delimiter).map(directory => path.join(directory, 'consul')),
].find(file => file !== '' && fs.existsSync(file))

/** The `skip` option for tests that need a real Consul. */
export const withoutConsul =
  consulProgram === undefined && 'there is no Consul: put one on the PATH, or name it with CONSUL_BINARY'

/** The management token of a {@link Consul}. */
export const consulToken = '11111111-1111-4111-8111-111111111111'

/** A real Consul server with ACLs, on its own loopback address. */
export interface Consul {
  /** `http://127.x.y.z:8500` */
  readonly address: string
  /** Runs a `consul` command against this server. */
  command(args: readonly string[], input?: string): Promise<RunResult>
  /** Calls the API with the management token and returns the JSON body. Rejects unless the status is 200. */
  readonly api: <Body = unknown>(method: string, path: string, body?: unknown) => Promise<Body>
  kill(): Promise<void>
  /** Restarts it with its data, and waits until it has a leader. */
  start(): Promise<void>
}

/** Starts Consul in a temporary directory. The teardown kills it and removes the directory. */
export async function startConsul(t: Test): Promise<Consul> {
  const directory = temporaryDirectory(t)
  const host = await loopbackAddress()
  const address = `http://${host}:8500`
  const file = path.join(directory, 'agent.json')
  const acl = { enabled: true, default_policy: 'deny', tokens: { master: consulToken, agent: consulToken } }
  fs.writeFileSync(
    file,
    JSON.stringify({
      server: true,
      bootstrap_expect: 1,
      node_name: 'old-1',
      bind_addr: host,
      client_addr: host,
      data_dir: path.join(directory, 'data'),
      primary_datacenter: 'dc1',
      performance: { raft_multiplier: 1 },
      disable_update_check: true,
      acl,
      connect: { enabled: true },
    }),
  )
  let child: ChildProcess | undefined
  const api: Consul['api'] = async <Body>(method: string, where: string, body?: unknown) => {
    const response = await fetch(address + where, {
      method,
      headers: { 'X-Consul-Token': consulToken },
      body: body === undefined ? null : typeof body === 'string' ? body : JSON.stringify(body),
    })
    const text = await response.text()
    if (response.status !== 200) throw new Error(`${method} ${where}: ${response.status} ${text}`)
    return (text === '' ? undefined : JSON.parse(text)) as Body
  }
  const consul: Consul = {
    address,
    api,
    command: (args, input) =>
      run(consulProgram ?? '', args, {
        env: { CONSUL_HTTP_ADDR: address, CONSUL_HTTP_TOKEN: consulToken },
        ...(input !== undefined && { input }),
      }),
    kill: async () => {
      const running = child
      if (running?.exitCode !== null || running.signalCode !== null) return
      running.kill('SIGKILL')
      await once(running, 'exit')
    },
    start: async () => {
      child = spawn(consulProgram ?? '', ['agent', `-config-file=${file}`], { stdio: 'ignore' })
      await until(
        'Consul has registered itself',
        async () => (await api<unknown[]>('GET', '/v1/catalog/nodes')).length > 0,
      )
      // Consul 1.10 may create its management token in the legacy form, and upgrade it a moment later.
      await until(
        'Consul has upgraded its token',
        async () => (await api<{ AccessorID: string }>('GET', '/v1/acl/token/self')).AccessorID !== '',
      )
    },
  }
  t.teardown(() => consul.kill())
  await consul.start()
  return consul
}
