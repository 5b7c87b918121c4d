import { execFileSync } from 'node:child_process'

/** Archives some folders of `directory`. The zeros that etcd preallocates are stored as holes. */
export function pack(archive: string, directory: string, names: readonly string[]): void {
  const anonymous = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner']
  // These two describe the machine: its processes, its paths and its processors.
  const excluded = ['--exclude=lock.mdb', '--exclude=etcd.log*']
  const sparse = ['--sparse', '--hole-detection=raw']
  execFileSync('tar', ['-czf', archive, ...anonymous, ...excluded, ...sparse, '-C', directory, ...names])
}

/** Extracts the named folders, or else everything. */
export function unpack(archive: string, directory: string, ...names: readonly string[]): void {
  execFileSync('tar', ['-xzf', archive, '--no-same-owner', '-C', directory, ...names])
}

export const namesIn = (archive: string): readonly string[] =>
  execFileSync('tar', ['-tzf', archive], { encoding: 'utf8' }).trimEnd().split('\n')
