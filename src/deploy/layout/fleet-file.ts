// Reads `deploy.json5`.
import { decodeFile, parseDocument, type Diagnostic } from '../../config/index.js'
import { validateFleet, type SchemaError } from '../../generated/fleet-validator.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { fleetFileName } from '../../model/fleet-file.js'
import { UnusableFiles, type SourceFile } from './file-source.js'

export interface FleetFile {
  readonly cluster_id?: string
  /** The patterns of each role's hosts. */
  readonly roles?: Readonly<Record<string, readonly string[]>>
  readonly user?: string
  readonly sudo?: boolean
  readonly target?: string
}

/** What each key must be. A message never quotes the value, which may be a misplaced secret. */
const expectations: Readonly<Record<keyof FleetFile, string>> = {
  cluster_id: 'the ID that "muster deploy -init" writes, as a string',
  roles: 'an object such as { web: ["web-*"], db: ["db1", "db2"] }, with one name or pattern in each string',
  user: 'a user name such as "ops", or "" to leave it to ssh_config',
  sudo: 'true or false',
  target: 'a plain absolute path, such as "/etc/muster-deploy"',
}
const keys = Object.keys(expectations) as readonly (keyof FleetFile)[]

/** @throws UnusableFiles */
export function readFleetFile({ source: file, content }: Pick<SourceFile, 'source' | 'content'>): FleetFile {
  const decoded = decodeFile(file, content)
  const parsed = decoded.ok ? parseDocument(file, decoded.text, 'json') : decoded
  if (!parsed.ok) throw new UnusableFiles(parsed.diagnostics)
  const { document } = parsed
  const errors = validateFleet(document.value) ? [] : (validateFleet.errors ?? [])
  const diagnostics = errors
    .filter(({ keyword }) => keyword !== 'propertyNames')
    .map((error): Diagnostic => {
      const { path, pointsAt, ...finding } = describe(error)
      return { severity: 'error', at: { file, ...document.locate(path, pointsAt) }, ...finding }
    })
  if (diagnostics.length + parsed.diagnostics.length > 0)
    throw new UnusableFiles([...parsed.diagnostics, ...diagnostics])
  return document.value
}

function describe({ keyword, instancePath, params }: SchemaError) {
  if (keyword === 'additionalProperties') {
    const key = String(params.additionalProperty)
    const near = nearest(key, keys)
    const message = `${JSON.stringify(key)} is not a key of ${fleetFileName}`
    const hint = near === undefined ? `its keys are ${keys.join(', ')}` : didYouMean(near)
    return { path: [key], pointsAt: 'key', code: 'unknown-key', message, hint } as const
  }
  const path = instancePath.split('/').slice(1, 3)
  const key = keys.find(one => one === path[0])
  const message = `"${path[0]}" must be ${key === undefined ? 'a string' : expectations[key]}`
  return { path, pointsAt: 'value', code: 'bad-value', message } as const
}
