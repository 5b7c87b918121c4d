import { supports } from '../lib/platform/index.js'
import { spawn } from '../lib/process/spawn.js'

/** Its input ends only when this process is gone, because nothing else holds the pipe. */
const script = `trap '' HUP INT QUIT TERM; read target && { read rest; kill -s KILL -- "$target"; }`

export interface Watchdog {
  /** @param target a process ID, or the negated ID of a process group */
  watch(target: number): void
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
  shell.on('error', () => undefined)
  shell.stdin?.on('error', () => undefined)
  return {
    watch: target => shell.stdin?.write(`${target}\n`),
    close: () => shell.kill('SIGKILL'),
  }
}
