import fs from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { assertOptions } from '../arguments.js'
import { Client } from '../client.js'
import { watchedServices } from '../routing/watched-services.js'
import { AgentProcess } from './agent-process.js'
import { configDirectory, validateFiles, writeFiles, type ConfigFiles } from './config-files.js'
import { findMuster } from './find-muster.js'
import { untilReady, type AgentAddresses } from './readiness.js'

export interface StartAgentOptions {
  /** A config directory to load, such as the project's own. The agent then runs in the current directory. */
  readonly configDir?: string | URL | undefined
  /** Config files, which are loaded after those of `configDir`. */
  readonly files?: ConfigFiles | undefined
}

export interface TestAgent extends AsyncDisposable {
  /** A client for this agent, without a token. */
  readonly client: Client
  /** `127.0.0.1:PORT` of the HTTP API, as `new Client` and CONSUL_HTTP_ADDR accept it. */
  readonly httpAddress: string
  /** `127.0.0.1:PORT` of DNS, as `Resolver.setServers` of `node:dns` accepts it. */
  readonly dnsAddress: string
  /** Stops the agent and removes its files. */
  readonly stop: () => Promise<void>
}

/** Flags override the files, so the agent takes no fixed port, and prints the ports that it has chosen. */
const agentArguments = [
  'agent',
  '-dev',
  '-bind=127.0.0.1',
  '-client=127.0.0.1',
  '-advertise=127.0.0.1',
  '-hcl=addresses { http = "127.0.0.1", dns = "127.0.0.1" }',
  ...['http', 'dns', 'server', 'serf-lan', 'serf-wan'].map(listener => `-${listener}-port=0`),
  '-https-port=-1',
  '-log-json=false',
  '-log-level=warn',
]

/** These variables belong to the machine's real agent, or to the test runner. */
const foreignVariable = /^(?:CONSUL_|MUSTER_|NODE_OPTIONS$|NOTIFY_SOCKET$)/

/**
 * Starts a development agent on free ports of 127.0.0.1. Resolves when it is ready and its checks have run once. The
 * agent ends with `stop()`, or with this process.
 * @throws Error with the text of `muster validate` if a file is invalid, or if muster is missing or does not start;
 * TypeError if an argument is invalid
 */
export async function startAgent(options: StartAgentOptions = {}): Promise<TestAgent> {
  assertOptions('startAgent', options, ['configDir', 'files'])
  const muster = findMuster(process.cwd(), process.env.PATH ?? '')
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !foreignVariable.test(name)))
  const { configDir, files = {} } = options
  const directory = await fs.mkdtemp(path.resolve(os.tmpdir(), 'muster-test-'))
  let agent: AgentProcess
  try {
    await writeFiles(directory, files)
    const cwd = configDir === undefined ? directory : process.cwd()
    const paths = [
      ...(configDir === undefined ? [] : [configDir instanceof URL ? fileURLToPath(configDir) : configDir]),
      ...(Object.keys(files).length === 0 ? [] : [path.relative(cwd, path.join(directory, configDirectory))]),
    ]
    const warnings = paths.length === 0 ? '' : await validateFiles(muster, paths, { cwd, env })
    if (warnings !== '') process.emitWarning(warnings, 'MusterWarning')
    const command = [...muster, ...agentArguments, ...paths.map(one => `-config-dir=${one}`)] as const
    agent = new AgentProcess(command, directory, { cwd, env })
  } catch (error) {
    await fs.rm(directory, { recursive: true, force: true })
    throw error
  }
  try {
    return testAgent(agent, await untilReady(agent))
  } catch (error) {
    await agent.stop()
    throw error
  }
}

function testAgent(agent: AgentProcess, { httpAddress, dnsAddress }: AgentAddresses): TestAgent {
  const stop = (): Promise<void> => {
    // A later agent may get the same port, and must not inherit these instances.
    watchedServices.removeAll(`http://${httpAddress}`)
    return agent.stop()
  }
  return { client: new Client({ address: httpAddress }), httpAddress, dnsAddress, stop, [Symbol.asyncDispose]: stop }
}
