import { useMemo } from 'preact/hooks'
import type { DeclaredListJson } from '../../model/api/catalog.js'
import { withQuery } from '../api.js'
import { datacenter } from '../route.js'
import { useLive } from './live.js'

/** Watches where the servers' files declare objects, by ID. Undefined while loading, and empty if the request fails. */
export function useOrigins(
  type: 'key' | 'query' | 'node',
  query: Readonly<Record<string, string>> = {},
): ReadonlyMap<string, string> | undefined {
  const live = useLive<DeclaredListJson>(withQuery(`/v1/declared/${type}`, { ...query, dc: datacenter.value }))
  const objects = live.state === 'ready' ? live.data.Objects : undefined
  const origins = useMemo(() => new Map(objects?.map(({ ID, Origin }) => [ID, Origin])), [objects])
  return live.state === 'loading' ? undefined : origins
}
