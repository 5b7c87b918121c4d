import { createHash } from 'node:crypto'
import { unexpected } from '../../../api-client/response.js'
import type { AgentClient } from '../../../api-client/types.js'
import { text } from '../../../lib/json/lenient.js'
import { objectsOf, sameData, type Fields } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import type { ImportRecordJson } from '../../../model/api/operator.js'
import { maxImportedObjects } from '../../../model/import-record.js'
import { readMirrorState } from '../../../api-client/mirror-state.js'
import type { ClusterPair } from '../types.js'
import { referenceOf, type ListedObject } from './types.js'

const path = '/v1/operator/imports'

/** 72 bits. Clusters store fingerprints, so this function and its inputs are a data format. */
const fingerprintOf = (object: ListedObject): string =>
  createHash('sha256')
    .update(`${object.identity}\n${referenceOf(object)}`)
    .digest('base64url')
    .slice(0, 12)

const fingerprintsIn = ({ Objects }: ImportRecordJson['Sources'][number]): readonly string[] =>
  Objects.match(/\S+/g) ?? []

/** Consul has no cluster ID. It counts as the same cluster while it has one of the servers of the previous import. */
async function identify(client: AgentClient): Promise<readonly string[]> {
  const { ClusterID = '' } = (await readMirrorState(client)) ?? {}
  if (ClusterID !== '') return [ClusterID]
  const { Servers } = await client.get<Fields>('/v1/operator/raft/configuration')
  return objectsOf(Servers)
    .map(({ ID }) => text(ID))
    .sort()
}

/** The destination's record of the objects that were imported, from this source and from others. */
export class SourceRecord {
  readonly #stored: ImportRecordJson
  readonly #ids: readonly string[]
  readonly #others: ImportRecordJson['Sources']
  readonly #fromSource: ReadonlySet<string>
  readonly #fromOthers: ReadonlySet<string>

  private constructor(stored: ImportRecordJson, ids: readonly string[]) {
    const own = stored.Sources.filter(({ IDs }) => IDs.some(id => ids.includes(id)))
    this.#stored = stored
    this.#ids = ids
    this.#others = stored.Sources.filter(source => !own.includes(source))
    this.#fromSource = new Set(own.flatMap(fingerprintsIn))
    this.#fromOthers = new Set(this.#others.flatMap(fingerprintsIn))
  }

  /**
   * Resolves with undefined if the destination is a Consul.
   * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
   */
  static async read({ from, to }: ClusterPair): Promise<SourceRecord | undefined> {
    const response = await to.request('GET', path)
    if (response.status === 404) return undefined
    if (response.status !== 200) throw unexpected(response)
    const ids = await identify(from)
    if (sameData(ids, await identify(to)))
      throw new MusterError('CLI_ANSWER', 'the source and the destination have the same cluster ID')
    return new SourceRecord(JSON.parse(response.body) as ImportRecordJson, ids)
  }

  isFromSource(object: ListedObject): boolean {
    return this.#fromSource.has(fingerprintOf(object))
  }

  isFromOther(object: ListedObject): boolean {
    return this.#fromOthers.size > 0 && this.#fromOthers.has(fingerprintOf(object))
  }

  /**
   * Records what is imported from the source. Returns how many objects at the end of the list did not fit.
   * @param all everything that the destination has. If that is unknown, no fingerprint is removed.
   * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
   */
  async write(
    to: AgentClient,
    imported: readonly ListedObject[],
    all: readonly ListedObject[] | undefined,
  ): Promise<number> {
    const existing = all === undefined ? this.#fromOthers : new Set(all.map(fingerprintOf))
    const others = this.#others.map(source => ({
      IDs: source.IDs,
      Objects: fingerprintsIn(source)
        .filter(one => existing.has(one))
        .join(' '),
    }))
    const own = [...new Set([...imported.map(fingerprintOf), ...(all === undefined ? this.#fromSource : [])])]
    const fitting = own.slice(0, Math.max(0, maxImportedObjects - others.flatMap(fingerprintsIn).length))
    const Sources = [...others, { IDs: this.#ids, Objects: fitting.sort().join(' ') }].filter(one => one.Objects !== '')
    if (!sameData(Sources, this.#stored.Sources)) {
      const { body } = await to.put(path, {}, { Sources, ModifyIndex: this.#stored.ModifyIndex })
      if (body.trim() !== 'true') throw new MusterError('CLI_ANSWER', 'another import has changed it')
    }
    return own.length - fitting.length
  }
}
