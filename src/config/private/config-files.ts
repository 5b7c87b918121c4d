import type { ConfigContent } from '../read/content.js'
import { declaringKeys } from '../read/keys.js'
import type { ConfigFiles } from '../types.js'

const secretFileKey = /(?:^|_)(?:key|secret|token)_file$/

/**
 * Finds the secret files that the contents name, including those of `${file:PATH}`. It does not
 * matter whether a setting is in force, overridden or invalid.
 */
export function configFilesOf(
  { paths, format }: Omit<ConfigFiles, 'secretFiles'>,
  contents: readonly ConfigContent[],
): ConfigFiles {
  const files = new Set<string>()
  const visit = (key: string, value: unknown): void => {
    if (typeof value === 'string' && secretFileKey.test(key)) files.add(value)
    if (typeof value === 'object' && value !== null) for (const member of Object.entries(value)) visit(...member)
  }
  for (const { referenced, written } of contents) {
    if (referenced !== undefined) for (const file of referenced.keys()) files.add(file)
    for (const key in written) if (!declaringKeys.has(key)) visit(key, written[key as keyof typeof written])
  }
  return { paths, format, secretFiles: [...files] }
}

/** False for a valid file that only declares entries and refers to no other file. */
export const mayNameSecretFiles = ({ ok, settings, referenced }: ConfigContent): boolean =>
  !ok || settings !== undefined || referenced !== undefined
