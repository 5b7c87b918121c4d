/* Runs the short-lived tools of the operating system. A user's commands go through process/spawn.ts. */
import { networkInterfaces } from 'node:os'
import { win32 } from 'node:path'
import { promisify } from 'node:util'
import { unlessThrows } from '../errors.js'

/** Loaded on first use, because most commands start no program. */
const childProcess = () => process.getBuiltinModule('node:child_process')

const options = { encoding: 'utf8', timeout: 10_000, windowsHide: true } as const

/** Resolves with the standard output. Rejects if the program fails. */
export const runSystemProgram = async ([program = '', ...args]: readonly string[]): Promise<string> =>
  (await promisify(childProcess().execFile)(program, args, options)).stdout

/** Returns the standard output. @throws Error if the program fails */
export const runSystemProgramSync = ([program = '', ...args]: readonly string[]): string =>
  childProcess().execFileSync(program, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] })

/** Returns '' if the program fails. */
export function outputOf(...command: readonly string[]): string {
  return unlessThrows(() => runSystemProgramSync(command)) ?? ''
}

/** Caches a result until the machine's addresses change, so that a reload does not wait for a program. */
export function oncePerNetwork<Result>(compute: () => Result): () => Result {
  let cached: { readonly network: string; readonly result: Result } | undefined
  return () => {
    const network = JSON.stringify(networkInterfaces())
    if (cached?.network !== network) cached = { network, result: compute() }
    return cached.result
  }
}

/**
 * Returns the path of a file in Windows' system directory. A bare program name would be looked up in the working
 * directory first.
 */
export const system32 = (name: string): string => win32.join(process.env.SystemRoot ?? 'C:\\Windows', 'System32', name)
