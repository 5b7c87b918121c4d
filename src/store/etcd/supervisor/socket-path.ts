import { closeSync, existsSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { MusterError } from '../../../lib/errors.js'
import { socketName } from './arguments.js'

/** Maximum length of a Unix socket path, excluding the terminating zero. */
const maxPathBytes = 107

/** The path through which this process reaches etcd's Unix socket for clients. */
export interface SocketPath {
  readonly path: string
  close(): void
}

/**
 * Returns a path to the client socket that fits in a socket address. If the real path is too long, it goes through an
 * open descriptor of the directory in /proc/self/fd; nothing is written.
 * @throws MusterError ETCD_FAILED if the path is too long and /proc is unavailable
 */
export function socketPath(directory: string): SocketPath {
  const path = join(directory, socketName)
  if (Buffer.byteLength(path) <= maxPathBytes) return { path, close: () => undefined }
  if (!existsSync('/proc/self/fd')) {
    throw new MusterError(
      'ETCD_FAILED',
      `the etcd socket path is ${Buffer.byteLength(path)} bytes long, but the limit is ${maxPathBytes}: ${path}`,
      { hint: 'give the agent a shorter -data-dir' },
    )
  }
  const descriptor = openSync(directory, 'r')
  return {
    path: `/proc/self/fd/${descriptor}/${socketName}`,
    close: () => {
      closeSync(descriptor)
    },
  }
}
