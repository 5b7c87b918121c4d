import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { program } from '../../test/support/agent-process.js'
import { deploy, type Deployment } from './deployment.js'
import { executableOf, timeCommand } from './launch.js'
import { options } from './options.js'
import { timeUntil } from './until.js'

export const declaration = (name: string, port: number): string =>
  JSON.stringify({ service: { name, port, tags: ['bench'], check: { ttl: '1h', status: 'passing' } } }, null, 2)

/** Runs `work` with a temporary directory that has one file for each of `count` services. */
export async function withServiceFiles(count: number, work: (conf: string) => Promise<void>): Promise<void> {
  const conf = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  try {
    for (let i = 0; i < count; i++)
      fs.writeFileSync(path.join(conf, `service-${i}.json`), declaration(`service-${i}`, 1000 + i))
    await work(conf)
  } finally {
    fs.rmSync(conf, { recursive: true, force: true })
  }
}

/** A single server with a directory of service files. */
export interface FileServer extends Deployment {
  readonly program: string
  readonly conf: string
}

/** Resolves with the ms that a command of the server's own program takes, such as `kv get`. */
export const timeAgainst = (side: FileServer, command: string, ...args: readonly string[]): Promise<number> =>
  timeCommand([
    executableOf(side.program, options.commandNode),
    ...command.split(' '),
    `-http-addr=${side.server.url}`,
    ...args,
  ])

/** Runs `work` once the program serves `count` service files. */
export const withFileServer = (
  executable: string,
  count: number,
  work: (server: FileServer) => Promise<void>,
): Promise<void> =>
  withServiceFiles(count, async conf => {
    const deployment = await deploy(executable, 'single', {}, [`-config-dir=${conf}`])
    try {
      await timeUntil(async () => {
        const services = (await (await fetch(`${deployment.server.url}/v1/catalog/services`)).json()) as object
        return Object.keys(services).filter(name => name.startsWith('service-')).length === count
      }, 500)
      await work({ ...deployment, program: executable, conf })
    } finally {
      await deployment.close()
    }
  })

/** Runs `work` once muster and the peer each serve `count` service files. */
export const withFileServers = (
  count: number,
  work: (sides: { readonly ours: FileServer; readonly peer: FileServer | undefined }) => Promise<void>,
): Promise<void> =>
  withFileServer(program, count, ours =>
    options.peer === undefined
      ? work({ ours, peer: undefined })
      : withFileServer(options.peer, count, peer => work({ ours, peer })),
  )
