import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Test } from 'tap'
import { builtProgram } from '../../../../support/built-program.js'
import type { EtcdMember, EtcdStatus } from '../../../../../src/store/index.js'
import type { AgentHost } from '../../../../support/agent-host.js'
import { killAll, processesOf } from '../../../../support/processes.js'
import type { RecordedLine } from '../../../../support/recording-log.js'
import { raftPort } from './child.js'

/** An etcd supervisor in a separate process, which can be killed like an agent. */
export interface RemoteChild {
  readonly peerUrl: string
  readonly raft: string
  start(start: object): Promise<void>
  stop(): Promise<void>
  state(): Promise<string>
  relocate(name: string, address: string): Promise<void>
  status(): Promise<EtcdStatus>
  members(): Promise<readonly EtcdMember[]>
  addLearner(url: string): Promise<{ readonly member: EtcdMember; readonly members: readonly EtcdMember[] }>
  promote(id: string): Promise<void>
  lines(): Promise<readonly RecordedLine[]>
  /** Kills the supervisor's process and leaves etcd running. */
  kill(): Promise<void>
}

/** Starts a supervisor process on a host. Teardown kills it and its etcd. `key` enables TLS between peers. */
export function openRemoteChild(t: Test, host: AgentHost, directory: string, name: string, key = ''): RemoteChild {
  const [program, args] = host.command(process.execPath, [
    builtProgram('test/store/etcd/supervisor/support/remote-program'),
    directory,
    host.address,
    name,
    key,
  ])
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const gone = new Promise<void>(resolve => {
    child.once('exit', () => {
      resolve()
    })
  })
  // The exit event already reports a dead process.
  child.stdin.on('error', () => undefined)
  const waiting: ((line: string) => void)[] = []
  createInterface({ input: child.stdout }).on('line', line => {
    waiting.shift()?.(line)
  })
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await gone
  }
  t.teardown(async () => {
    await kill()
    killAll(processesOf([directory]))
  })
  // One call at a time, since responses have no IDs.
  let last: Promise<unknown> = Promise.resolve()
  const call = <Result>(name: string, ...args: readonly string[]): Promise<Result> => {
    const response = last
      .then(
        () =>
          new Promise<string>((resolve, reject) => {
            waiting.push(resolve)
            void gone.then(() => {
              reject(new Error('the program is gone'))
            })
            child.stdin.write(`${JSON.stringify({ call: name, args })}\n`)
          }),
      )
      .then(line => {
        const { result, error } = JSON.parse(line) as { result?: Result; error?: string }
        if (error !== undefined) throw new Error(error)
        return result as Result
      })
    last = response.catch(() => undefined)
    return response
  }
  return {
    peerUrl: `${key === '' ? 'http' : 'https'}://${host.address}:${raftPort}`,
    raft: `${host.address}:${raftPort}`,
    kill,
    start: start => call('start', JSON.stringify(start)),
    stop: () => call('stop'),
    state: () => call('state'),
    relocate: (name, address) => call('relocate', name, address),
    status: () => call('status'),
    members: () => call('members'),
    addLearner: url => call('addLearner', url),
    promote: id => call('promote', id),
    lines: () => call('lines'),
  }
}
