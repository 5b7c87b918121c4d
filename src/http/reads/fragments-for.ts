import type { AddressTranslation } from '../../catalog/index.js'
import type { Settings } from '../../config/index.js'
import type { ConsulVersion } from '../../consul-version.js'
import { addressTranslationFor } from '../middleware/forwarding.js'
import type { ApiRequest } from '../route.js'
import { Fragments } from '../serializers/fragments.js'

/** Returns the JSON fragments of this datacenter's entries, for the request's Consul version and addresses. */
export type FragmentsFor = (request: ApiRequest) => Fragments

export function createFragments(settings: () => Settings): FragmentsFor {
  const known = new Map<ConsulVersion, Map<AddressTranslation, Fragments>>()
  return request => {
    const now = settings()
    const translation = addressTranslationFor(request, now.datacenter, now)
    const ofVersion = known.get(request.consul) ?? new Map<AddressTranslation, Fragments>()
    const fragments = ofVersion.get(translation) ?? new Fragments(now.datacenter, translation, request.consul)
    known.set(request.consul, ofVersion.set(translation, fragments))
    return fragments
  }
}
