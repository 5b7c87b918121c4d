import { text } from '../../lib/json/lenient.js'
import { fieldsOf, objectsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { sameName } from '../../lib/text/same-name.js'
import { failedDatacentersIn } from '../../model/catalog/failover-warning.js'
import { pathKey, maxPersistedLength, type QueryResults, type RecordStore } from './baseline.js'
import type { Input } from './input.js'
import type { TemplateQuery } from './queries/query.js'

type InputState = Pick<Input, 'result' | 'failure'>

/**
 * The instances that a template's prepared queries had found by failover when its file was last current. They stay in
 * use while their datacenter fails. Local instances are never retained: an empty result proves that they are gone.
 */
export class Failovers {
  readonly #destination: string
  readonly #store: RecordStore | undefined
  /** Responses by the key of their path, as JSON; undefined if there are none. */
  #record: string | undefined

  constructor(destination: string, store: RecordStore | undefined) {
    this.#destination = destination
    this.#store = store
    this.#record = store?.get(destination)
  }

  /** Turns an incomplete failover into a failure, with the previous instances if they may be alive. */
  apply(query: TemplateQuery, { result, failure }: InputState): InputState {
    const failed = failedDatacentersIn(result?.failover?.warning ?? '')
    if (result === undefined || failed.length === 0) return { result, failure }
    const previous = fieldsOf(fieldsOf(tryParseJson(this.#record ?? ''))[pathKey(query.path)])
    const isRetained = failed.some(name => sameName(name, text(previous.Datacenter)))
    const body = JSON.stringify(previous)
    return {
      result: isRetained ? { ...result, value: query.parse(body), failover: { body, warning: '' } } : result,
      failure: failure ?? {
        reason: `its failover is incomplete, so ${isRetained ? 'the previous instances stay in use' : 'it has no instances'}`,
        detail: `down, or rejecting the token: ${failed.join(', ')}`,
        isTransient: false,
        isRemote: true,
      },
    }
  }

  replace(results: QueryResults): void {
    const pairs = [...results].flatMap(([path, { failover }]) => {
      const response = failover && remoteResponse(failover.body)
      return response === undefined ? [] : [[pathKey(path), response] as const]
    })
    const record = pairs.length === 0 ? undefined : JSON.stringify(Object.fromEntries(pairs))
    if (record === this.#record) return
    this.#record = record
    this.#store?.set(this.#destination, (record?.length ?? 0) > maxPersistedLength ? undefined : record)
  }
}

/** Returns a response if it has instances from a failover. They are sorted, because the server shuffles them. */
function remoteResponse(body: string): object | undefined {
  const { Datacenter, Failovers: failovers, Nodes } = fieldsOf(tryParseJson(body))
  const instances = objectsOf(Nodes)
  if (typeof failovers !== 'number' || failovers === 0 || instances.length === 0) return undefined
  const idOf = ({ Node, Service }: (typeof instances)[number]): string =>
    `${text(fieldsOf(Node).Node)}\0${text(fieldsOf(Service).ID)}`
  return { Datacenter, Failovers: failovers, Nodes: instances.toSorted((a, b) => (idOf(a) < idOf(b) ? -1 : 1)) }
}
