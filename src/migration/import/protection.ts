import type { AgentClient } from '../../api-client/types.js'
import {
  allPublic,
  exposedNames,
  findExposed,
  protectionAdvice,
  publicAt,
  tokenSecrets,
  type CopiedObject,
  type PublicFilter,
} from '../index.js'
import { MusterError } from '../../lib/errors.js'
import { keyNames } from './keys.js'
import type { ClusterPair } from './types.js'

const publicFilter = (side: 'source' | 'destination', client: AgentClient): PublicFilter =>
  publicAt(side, (path, body) => client.withToken('').request('POST', path, {}, body))

/** Consul before 1.9 does not report its default policy, and counts as denying. */
const allowsByDefault = async (client: AgentClient): Promise<boolean> =>
  (await client.request('GET', '/v1/status/leader')).headers['x-consul-default-acl-policy'] === 'allow'

/** Stops an import whose destination would serve data to anyone that the source serves only with a token. */
export class ImportProtection {
  readonly #clusters: ClusterPair
  readonly #objects: readonly CopiedObject[]

  private constructor(clusters: ClusterPair, objects: readonly CopiedObject[]) {
    this.#clusters = clusters
    this.#objects = objects
  }

  /** @param objects what is copied, apart from keys */
  static async open(clusters: ClusterPair, objects: readonly CopiedObject[]): Promise<ImportProtection> {
    const keys = (await keyNames(clusters.from, {})).map((name): CopiedObject => ({ resource: 'key', name }))
    return new ImportProtection(clusters, [...keys, ...objects])
  }

  /**
   * @param copiesAcls whether the source's anonymous token will replace the destination's
   * @throws MusterError IMPORT_UNPROTECTED
   */
  async beforeWrites(copiesAcls: boolean): Promise<void> {
    const { from, to } = this.#clusters
    const outcome = 'nothing was written'
    const destination = publicFilter('destination', to)
    if (!copiesAcls || !(await allowsByDefault(to))) return this.#assert(this.#objects, destination, outcome)
    // Only the deny rules of the source's anonymous token will protect data there.
    if (!(await allowsByDefault(from)))
      await this.#assert(
        this.#objects.filter(one => one !== tokenSecrets),
        allPublic,
        outcome,
      )
    await this.#assert([tokenSecrets], destination, outcome)
  }

  /** @throws MusterError IMPORT_UNPROTECTED */
  afterAcls(): Promise<void> {
    return this.#assert(this.#objects, publicFilter('destination', this.#clusters.to), 'only ACL objects were written')
  }

  async #assert(objects: readonly CopiedObject[], destination: PublicFilter, outcome: string): Promise<void> {
    const exposed = await findExposed(objects, publicFilter('source', this.#clusters.from), destination)
    if (exposed.length === 0) return
    throw new MusterError(
      'IMPORT_UNPROTECTED',
      `the source requires a token to read ${exposedNames(exposed)}, but the destination would not require a token; ${outcome}`,
      { hint: `in the destination, ${protectionAdvice}; or pass -allow-unprotected` },
    )
  }
}
