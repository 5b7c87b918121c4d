import type { Duration } from '../../../lib/time/duration.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { CatalogReads, CatalogCommand } from '../../api.js'
import { assertId, wanServerKey } from '../../keys.js'
import { encodeWanServer } from '../../members/member-codec.js'
import type { AgentInfo } from '../../members/types.js'

/** `ttl` counts from the write; without it the entry never expires. `renew` forces a write even if nothing changed. */
export interface WanServerExpiry {
  readonly ttl?: Duration
  readonly renew?: boolean
}

/** Stores or replaces a server of another datacenter. Writes only if it differs, and returns whether it wrote. */
export const putWanServer =
  (info: AgentInfo, { ttl, renew = false }: WanServerExpiry = {}): CatalogCommand<boolean> =>
  state => {
    assertId('datacenter', info.datacenter)
    assertId('node id', info.id)
    const existing = findWanServer(state, info.datacenter, info.id)
    if (!renew && existing !== undefined && sameData(existing.info, info)) return { when: [], then: [], result: false }
    const key = wanServerKey(info.datacenter, info.id)
    return {
      when: [],
      then: [{ kind: 'put', key, value: encodeWanServer(info), ...(ttl !== undefined && { ttl }) }],
      result: true,
    }
  }

/** Removes a server of another datacenter. Returns whether it was known. */
export const removeWanServer =
  (datacenter: string, id: string): CatalogCommand<boolean> =>
  state =>
    findWanServer(state, datacenter, id) === undefined
      ? { when: [], then: [], result: false }
      : { when: [], then: [{ kind: 'delete', key: wanServerKey(datacenter, id) }], result: true }

const findWanServer = (state: CatalogReads, datacenter: string, id: string) =>
  state.wanServers.of(datacenter).find(({ info }) => sameName(info.id, id))
