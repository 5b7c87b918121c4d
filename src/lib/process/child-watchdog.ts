import { once } from 'node:events'
import { supports } from '../platform/index.js'
import { spawn } from './spawn.js'

/**
 * The input ends when this process closes the pipe or is gone, because nothing else holds it. Programs such as
 * `timeout` leave the process group but not the session, and only /proc lists the groups of a session.
 */
const script = `
trap '' HUP INT QUIT TERM
read target || exit
read rest
kill -s KILL -- "$target"
for stat in /proc/[0-9]*/stat; do
  read -r fields < "$stat" || continue
  set -- \${fields##*) }
  [ "-$4" = "$target" ] && kill -s KILL -- "-$3"
done`

export interface Watchdog {
  /** @param target a process ID, or the negated ID of a process group */
  watch(target: number): void
  /** Kills what remains of the child's session now. */
  kill(): Promise<void>
  close(): void
}

/**
 * Starts a process that kills a child once this process is gone, even after SIGKILL. Start it before the child. Windows
 * needs none, because it ends the children of a Node.js process by itself.
 */
export function startWatchdog(): Watchdog | undefined {
  if (!supports('signal')) return undefined
  const shell = spawn('/bin/sh', ['-c', script], { detached: true, env: {}, stdio: ['pipe', 'ignore', 'ignore'] })
  // Without a shell, the child is still ended in every case that this process can handle itself.
  const exited = once(shell, 'exit').catch(() => undefined)
  shell.stdin?.on('error', () => undefined)
  return {
    watch: target => shell.stdin?.write(`${target}\n`),
    kill: async () => {
      shell.stdin?.end()
      await exited
    },
    close: () => shell.kill('SIGKILL'),
  }
}
