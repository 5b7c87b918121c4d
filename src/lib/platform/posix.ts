/* What Linux and macOS have in common. */
import { statSync } from 'node:fs'
import type { Files, Processes } from './types.js'

/** Other signals, such as that of the OOM killer, come from outside the process. */
const crashSignals = ['SIGSEGV', 'SIGBUS', 'SIGABRT', 'SIGILL', 'SIGFPE', 'SIGTRAP']

/** A process ignores it by default, whereas SIGHUP would end one that has another reload signal. */
const reloadRequestSignal = 'SIGURG'

/** The login shells of service accounts, which service managers put in $SHELL. They run no commands. */
const disabledShell = /(?:^|\/)(?:false|true|nologin|null)$/

export const posixProcesses: Omit<Processes, 'commandLine'> = {
  shell: (line, userShell = '') => [
    userShell === '' || disabledShell.test(userShell) ? '/bin/sh' : userShell,
    '-c',
    line,
  ],
  // The path is passed as a parameter, so that the shell never parses it.
  shellWithPath: (line, placeholder) => [
    '/bin/sh',
    '-c',
    line.replaceAll(placeholder, () => '"$1"'),
    'sh',
    placeholder,
  ],
  variableName: name => name,
  scriptName: 'script',
  relay: ['/bin/sh', '-c', 'cat; exec cat > /dev/null'],
  prepareSpawn: call => call,
  signal({ pid }, signal, reachesTree) {
    try {
      return pid !== undefined && process.kill(reachesTree ? -pid : pid, signal)
    } catch {
      return false
    }
  },
  stopSignals: ['SIGINT', 'SIGTERM'],
  reloadSignal: 'SIGHUP',
  sendRequest: (pid, request) =>
    new Promise(resolve => {
      process.kill(pid, request === 'stop' ? 'SIGTERM' : reloadRequestSignal)
      resolve()
    }),
  receiveRequests(onRequest) {
    process.on(reloadRequestSignal, () => {
      onRequest('reload')
    })
  },
  isCrash: ({ signal = '' }) => crashSignals.includes(signal),
}

export const posixFiles: Pick<Files, 'folderFlush' | 'inUseCodes' | 'isShared'> = {
  // Some network file systems do not support fsync on directories, and there is no workaround.
  folderFlush: { flags: 'r', unsupported: ['EINVAL'] },
  inUseCodes: [],
  isShared: file => (statSync(file).mode & 0o077) !== 0,
}

export const posixLocations = {
  configDir: '/etc/muster',
  serviceUser: 'muster',
  homeVariable: 'HOME',
  hosts: '/etc/hosts',
  services: '/etc/services',
  dockerHost: 'unix:///var/run/docker.sock',
} as const

export const posixAdvice = {
  restorePrivateFile: 'cp -p',
  changeOwner: 'chown -R',
  queryDns: (host: string, port: number, name: string, type = ''): string =>
    `dig @${host} -p ${port} ${name} ${type}`.trimEnd(),
  restrictFile: (file: string): string => `chmod 600 ${file}`,
} as const
