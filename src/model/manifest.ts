// The files that an agent has in its deployed directories: `common` and `hosts/NODE`.
import { MusterError } from '../lib/errors.js'

export interface ManifestFile {
  /** `common/a.json5` or `hosts/NODE/b/c.sh`, with slashes. NODE is spelled as the directory is. */
  readonly Path: string
  readonly Executable: boolean
  /** The hex SHA-256 of the bytes; '' if the file is unreadable. */
  readonly Hash: string
}

/** The config keys by which clients reach the names that an agent serves. */
export const dnsKeys = ['domain', 'alt_domain', 'datacenter', 'addresses.dns', 'ports.dns', 'recursors'] as const
export type DnsKey = (typeof dnsKeys)[number]

/** The values of each key. A key is missing if they are unknown. */
export type DnsSettings = Readonly<Partial<Record<DnsKey, readonly string[]>>>

export interface Manifest {
  /** The absolute parent of `common` and `hosts`. Without deployed directories, it is '' and `Files` is empty. */
  readonly Directory: string
  /** NODE as the directory spells it; '' if the agent has no deployed directories. */
  readonly Host: string
  readonly LoadsCommon: boolean
  /** The trimmed content of `hosts/NODE/REVISION` on disk now; '' if it is empty, and null if it cannot be read. */
  readonly Revision: string | null
  readonly Files: readonly ManifestFile[]
  readonly DNS: Readonly<Record<'Running' | 'AfterRestart', DnsSettings>>
}

/** Directories count too. A response with this many files takes a few milliseconds to encode. */
export const maxManifestEntries = 20_000
export const maxManifestBytes = 256 * 1024 * 1024

export const manifestTooLarge = (): MusterError =>
  new MusterError(
    'MANIFEST_TOO_LARGE',
    `the deployed directories are too large for a manifest: they have more than ${maxManifestEntries} entries or ${maxManifestBytes / 2 ** 20} MiB`,
    { hint: 'move the files that the agent does not need out of common and hosts' },
  )

/**
 * Whether a path is a temporary file of rsync, which a manifest leaves out: `.NAME.XXXXXX`, or anything in `.~tmp~`.
 * The six random characters must mix cases as no word does, so that `.env.backup` is an ordinary file. One temporary
 * name in ten fails that test, which is harmless: `REVISION` is empty while such a file exists.
 */
export const isRsyncTemporary = (path: string): boolean =>
  /(?:^|\/)\.~tmp~(?:\/|$)/.test(path)
  || /^hosts\/[^/]+\/\.REVISION\.[A-Za-z\d]{6}$/.test(path)
  || /(?:^|\/)\.[^/]+\.(?=\w*[a-z])(?=\w+[A-Z])[A-Za-z\d]{6}$/.test(path)
