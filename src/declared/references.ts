// Finds the declared objects that can be written but do not work, because of something that they refer to.
import { fileAndLine, type NodeDefinition, type QueryDefinition, type Settings } from '../config/index.js'
import { sectionOfType } from '../model/catalog/declared.js'
import { unresolvedHostName } from '../model/catalog/host-names.js'
import { objectsOf, type DeclaredKind, type DeclaredLoad, type Failure } from './kind.js'
import { readSecretFile } from './kinds/secret-file.js'
import { unlessThrows } from '../lib/errors.js'

/** What a server knows about the things that declarations refer to. */
export interface References {
  /** Whether a token is known to be deleted or expired. */
  readonly isTokenInvalid: (secret: string) => boolean
  /** The names of the other datacenters. */
  readonly datacenters: () => readonly string[]
}

type Defect = Pick<Failure, 'code' | 'cause' | 'remedy'>

export function brokenReferences(
  { section }: Pick<DeclaredKind, 'section'>,
  load: DeclaredLoad,
  { isTokenInvalid, datacenters }: References,
): readonly Failure[] {
  const kind = (['query', 'node'] as const).find(type => sectionOfType[type] === section)
  if (kind === undefined) return []
  let declaredSecrets: ReadonlySet<string> | undefined
  // A declared token does not count as missing: it is about to be written, or it is reported as a problem itself.
  const isMissing = (secret: string): boolean =>
    isTokenInvalid(secret) && !(declaredSecrets ??= secretsOf(load)).has(secret.toLowerCase())
  const known = new Set([load.settings.datacenter, ...datacenters()])
  return objectsOf(load, kind).flatMap(({ definition, origin }) => {
    const defects =
      definition.kind === 'query' ? queryDefects(definition, isMissing, known) : nodeDefects(definition, load.settings)
    return Array.from(defects, defect => ({
      ...defect,
      kind,
      name: definition.name,
      location: fileAndLine(origin),
    }))
  })
}

/** The secrets of the declared tokens, in lowercase. */
export function secretsOf({ declared }: DeclaredLoad): ReadonlySet<string> {
  const secrets = [...declared.access.values()].flatMap(({ definition }) => {
    return (
      unlessThrows(() => (definition.kind === 'token' ? readSecretFile(definition.secretFile).toLowerCase() : [])) ?? []
    )
  })
  return new Set(secrets)
}

function* queryDefects(
  { query: { token, service } }: QueryDefinition,
  isMissing: (secret: string) => boolean,
  datacenters: ReadonlySet<string>,
): Iterable<Defect> {
  if (token !== '' && isMissing(token))
    yield {
      code: 'declared-unusable',
      cause: 'its token does not exist or has expired, so its lookups fail',
      remedy: 'set "token" to the secret of a valid token, or remove it to use the token of the caller',
    }
  // A template fills in its placeholders for each lookup.
  const unknown = (service.failover.datacenters ?? []).filter(name => !datacenters.has(name) && !name.includes('${'))
  if (unknown.length > 0)
    yield {
      code: 'declared-failover',
      cause: `its failover skips ${unknown.map(name => JSON.stringify(name)).join(', ')}: no such datacenter is known`,
      remedy: 'correct the name, or join that datacenter; "muster catalog datacenters" lists the known ones',
    }
}

function nodeDefects({ node, services }: NodeDefinition, settings: Settings): readonly Defect[] {
  if (settings.ports.dns < 0) return []
  const addresses = new Set([node.address, ...services.map(({ address }) => address)])
  const found = [...addresses].flatMap(address => unresolvedHostName(address, settings) ?? [])
  return found.slice(0, 1).map(defect => ({ code: 'declared-host-name', ...defect }))
}
