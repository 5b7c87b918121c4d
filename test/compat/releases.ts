import path from 'node:path'

/** The release from which a rolling upgrade must work, and the only one that CI builds. */
export const previousRelease = { version: '0.8.0', format: 2, commit: 'd9efe305', hasAcls: true } as const

/** Every release, oldest first, with the data format that it writes. */
export const releases = [
  { version: '0.1.0', format: 1, commit: '4b75d01', hasAcls: false },
  { version: '0.1.0', format: 2, commit: '690de368', hasAcls: true },
  { version: '0.2.0', format: 2, commit: 'b2e9330c', hasAcls: true },
  { version: '0.3.0', format: 2, commit: '1f02a4f7', hasAcls: true },
  { version: '0.4.0', format: 2, commit: 'c6a2e0ca', hasAcls: true },
  { version: '0.5.0', format: 2, commit: '3ee2da40', hasAcls: true },
  { version: '0.6.0', format: 2, commit: 'f2291616', hasAcls: true },
  { version: '0.7.0', format: 2, commit: '4111eed8', hasAcls: true },
  previousRelease,
] as const

export type Release = (typeof releases)[number]

/** Two releases have the version 0.1.0, so the name includes the format. */
export const nameOf = ({ version, format }: Release): string => `${version}-format-${format}`

/** Finds a release by the result of {@link nameOf}. */
export function releaseNamed(name: string | undefined): Release {
  const release = releases.find(release => nameOf(release) === name)
  if (release === undefined) throw new Error(`name one of ${releases.map(nameOf).join(', ')}`)
  return release
}

/** Whether a release has this version or a later one. */
export const isAtLeast = ({ version }: Release, first: Release['version']): boolean =>
  version.localeCompare(first, 'en', { numeric: true }) >= 0

/** The data directories and the snapshot that a release wrote, and their expected contents. */
export const fixtureOf = (release: Release): string => path.resolve('test/fixtures/formats', nameOf(release))
