// Times `muster deploy -dry-run` for a large fleet. The cluster is a stub, so the figures are the command's own.
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import path from 'node:path'
import type { Manifest } from '../src/model/manifest.js'
import { program } from '../test/support/agent-process.js'
import { executableOf, timeCommand } from './support/launch.js'
import { options } from './support/options.js'
import { quantiles, row } from './support/row.js'
import { declaration } from './support/service-files.js'

type Files = Readonly<Record<string, string>>

const rounds = 3
const numbered = (count: number, prefix: string): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`)
const roles = numbered(10, 'role')
const services = numbered(300, 'service')
const roleOf = (host: string): string => host.replace(/-.*/, '')

export async function run(size = 500): Promise<void> {
  const hosts = roles.flatMap(role => numbered(size / roles.length, `${role}-`))
  const fleet = Object.fromEntries([
    ['deploy.json5', JSON.stringify({ roles: Object.fromEntries(roles.map(role => [role, [`${role}-*`]])) })] as const,
    ...services.map(name => [`common/${name}.json`, declaration(name, 80)] as const),
    ...roles.map(role => [`roles/${role}/role.json`, declaration(role, 80)] as const),
  ])
  const own = Object.fromEntries(
    hosts.map(host => [`hosts/${host}/meta.json`, JSON.stringify({ node_meta: { host } })]),
  )
  for (const [label, files] of [
    ['ten roles', fleet],
    ['each with its own file', { ...fleet, ...own }],
  ] as const) {
    const seconds = (await timeDryRun(hosts, files)) / 1000
    row(
      'deploy',
      `dry run, ${hosts.length} hosts, ${label}`,
      `${seconds.toFixed(1)} s`,
      '300 common files; one changes',
    )
  }
}

/** Resolves with the median in ms. */
async function timeDryRun(hosts: readonly string[], files: Files): Promise<number> {
  const repository = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const server = stubCluster(hosts, files, commit(repository, files)).listen(0, '127.0.0.1')
  try {
    await once(server, 'listening')
    commit(repository, { 'common/service1.json': declaration('service1', 81) })
    const flags = ['-dry-run', `-http-addr=127.0.0.1:${(server.address() as AddressInfo).port}`]
    const times: number[] = []
    while (times.length < rounds)
      times.push(await timeCommand([executableOf(program, options.commandNode), 'deploy', ...flags], repository))
    return quantiles(times).median
  } finally {
    server.close()
    fs.rmSync(repository, { recursive: true, force: true })
  }
}

function commit(repository: string, files: Files): string {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(repository, name)), { recursive: true })
    fs.writeFileSync(path.join(repository, name), text)
  }
  const script =
    'git init -q && git add -A && git -c user.name=bench -c user.email=bench@example.com commit -q -m Edit && git rev-parse HEAD'
  return execFileSync('sh', ['-c', script], { cwd: repository, encoding: 'utf8' }).trim()
}

/** All hosts are healthy, and run these files. */
function stubCluster(hosts: readonly string[], files: Files, Revision: string): http.Server {
  const manifests = new Map(hosts.map(host => [host, JSON.stringify(manifestOf(host, files, Revision))]))
  const instanceOf = (name: string): object => ({ ID: name, Service: name, Tags: ['bench'] })
  const nodeServices = JSON.stringify({ Services: services.map(instanceOf) })
  const healthy = { State: 'ok', Agents: { Unknown: [] }, Unmet: [], Unverified: [], Problems: [] }
  const bodyOf = ({ pathname, searchParams }: URL): string | undefined => {
    const name = path.posix.basename(pathname)
    if (pathname.includes('/manifest/')) return manifests.get(name)
    if (pathname.includes('/node-services/')) return nodeServices
    if (pathname.includes('/health/'))
      return JSON.stringify(hosts.map(Node => ({ Node: { Node }, Service: instanceOf(name), Checks: [] })))
    if (name === 'members') return JSON.stringify(hosts.map(Name => ({ Name, Status: 1, Tags: { role: 'node' } })))
    if (name !== 'fleet') return name === 'settings' ? '[]' : undefined
    const Revisions = searchParams
      .getAll('node')
      .map(host => ({ Revision, Directory: `/etc/muster-deploy/hosts/${host}`, Nodes: [host] }))
    return JSON.stringify({ ...healthy, Revisions })
  }
  return http.createServer((request, response) => {
    const body = bodyOf(new URL(request.url ?? '', 'http://stub'))
    response.writeHead(body === undefined ? 404 : 200, { 'X-Consul-Index': '1' }).end(body)
  })
}

function manifestOf(Host: string, files: Files, Revision: string): Manifest {
  const directories = ['common/', `roles/${roleOf(Host)}/`, `hosts/${Host}/`]
  const Files = Object.entries(files)
    .filter(([name]) => directories.some(directory => name.startsWith(directory)))
    .map(([name, text]) => ({
      Path: name.replace(/^roles\/\w+/, 'common'),
      Executable: false,
      Hash: hash('sha256', text),
    }))
  const DNS = { Running: {}, AfterRestart: {} }
  return { Directory: '/etc/muster-deploy', Host, LoadsCommon: true, Revision, Files, DNS }
}
