import { wanTranslation } from '../../catalog/index.js'
import type { Deps } from '../deps.js'
import { addressTranslationFor } from '../middleware/forwarding.js'
import type { ApiRequest } from '../route.js'
import type { Fragments } from '../serializers/fragments.js'

/** Returns the JSON fragments of this datacenter's entries, with addresses translated for the request's client. */
export function fragmentsFor(
  { fragments, remoteFragments, settings }: Pick<Deps, 'fragments' | 'remoteFragments' | 'settings'>,
  request: ApiRequest,
): Fragments {
  const now = settings()
  return addressTranslationFor(request, now.datacenter, now) === wanTranslation ? remoteFragments : fragments
}
