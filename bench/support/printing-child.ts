import { spawn, type ChildProcess } from 'node:child_process'
import { builtProgram } from '../../test/support/built-program.js'

/** A child process from `support/`, and the line (its port) that it printed when ready. */
export interface PrintingChild {
  readonly line: string
  stop(): Promise<void>
}

/** Starts `support/NAME` and waits for its first line of output. Rejects if it exits first. */
export async function startChild(name: string, args: readonly string[]): Promise<PrintingChild> {
  const child = spawn(process.execPath, [builtProgram(`bench/support/${name}`), ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const line = await firstLine(name, child)
  return {
    line,
    stop: async () => {
      const gone = new Promise(resolve => child.once('close', resolve))
      child.kill('SIGKILL')
      await gone
    },
  }
}

function firstLine(name: string, child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    child.once('exit', code => {
      reject(new Error(`${name} exited with ${code}`))
    })
    child.stdout?.once('data', (line: Buffer) => {
      resolve(line.toString().trim())
    })
  })
}
