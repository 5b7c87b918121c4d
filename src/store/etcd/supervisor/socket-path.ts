import { existsSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { MusterError } from '../../../lib/errors.js'
import { socketName } from './arguments.js'

/** Maximum length of a Unix socket path, excluding the terminating zero. */
const maxPathBytes = 107

/**
 * Returns a path to the client socket that fits in a socket address. If the real path is too long, it goes through an
 * open descriptor of the directory in /proc/self/fd; nothing is written.
 * @throws MusterError ETCD_FAILED if the path is too long and /proc is unavailable
 */
export function socketPath(directory: string): string {
  const path = join(directory, socketName)
  if (Buffer.byteLength(path) <= maxPathBytes) return path
  if (!existsSync('/proc/self/fd')) {
    throw new MusterError(
      'ETCD_FAILED',
      `the etcd socket path is ${Buffer.byteLength(path)} bytes long, but the limit is ${maxPathBytes}: ${path}`,
      { hint: 'give the agent a shorter -data-dir' },
    )
  }
  return `/proc/self/fd/${openSync(directory, 'r')}/${socketName}`
}
