import { MusterError } from '../../lib/errors.js'
import { fleetFileName } from '../../model/fleet-file.js'
import { UnusableFiles } from './file-source.js'
import { readFleetFile, type FleetFile } from './fleet-file.js'

type Access = { readonly [Key in 'user' | 'sudo' | 'target']: FleetFile[Key] | undefined }

/**
 * Returns the text of a first `deploy.json5`.
 * @param clusterId '' if it is unknown
 * @throws MusterError USAGE if a value would make it invalid
 */
export function newFleetFile(clusterId: string, { user, sudo, target }: Access): string {
  const values = Object.entries({ cluster_id: clusterId || undefined, user, sudo, target })
  const lines = [
    ...values.filter(([, value]) => value !== undefined).map(([key, value]) => `${key}: ${JSON.stringify(value)},`),
    '// The hosts of a role also get the files in roles/NAME, as in web: ["web-*"].',
    'roles: {},',
  ]
  const text = `{\n${lines.map(line => `  ${line}\n`).join('')}}\n`
  try {
    readFleetFile({ source: fleetFileName, content: Buffer.from(text) })
  } catch (error) {
    if (!(error instanceof UnusableFiles)) throw error
    throw new MusterError('USAGE', error.diagnostics.map(({ message }) => message).join('; '))
  }
  return text
}
