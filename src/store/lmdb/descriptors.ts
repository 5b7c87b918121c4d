import { fstatSync, readFileSync, statSync } from 'node:fs'
import { unlessThrows } from '../../lib/errors.js'
import { dataFile, lockFile } from './file.js'
import { platform } from '../../lib/platform/index.js'

/** O_CLOEXEC, in octal as `/proc/self/fdinfo` shows it. */
const closeOnExec = 0o2000000

/**
 * Returns the LMDB file descriptors that a child process would inherit. LMDB opens the data file without O_CLOEXEC. If
 * the OS does not expose descriptor flags, returns all of LMDB's descriptors.
 */
export function inheritableDescriptors(directory: string): readonly number[] {
  const files = [dataFile(directory), lockFile(directory)].map(file => statSync(file, { throwIfNoEntry: false }))
  return openDescriptors().filter(descriptor => {
    // A listed descriptor may already be closed, as the one used for the listing always is.
    const open = unlessThrows(() => fstatSync(descriptor))
    return (
      open !== undefined
      && files.some(file => file?.ino === open.ino && file.dev === open.dev)
      && !hasCloseOnExec(descriptor)
    )
  })
}

/** None on macOS and Windows, where a child inherits no descriptor of LMDB. */
const openDescriptors = (): readonly number[] => platform.files.listKernelFolder('/dev/fd').map(Number)

function hasCloseOnExec(descriptor: number): boolean {
  const info = unlessThrows(() => readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1')) ?? ''
  const flags = /^flags:\s*([0-7]+)$/m.exec(info)?.[1]
  return flags !== undefined && (parseInt(flags, 8) & closeOnExec) !== 0
}
