import { durationOf } from '../../../lib/time/read-duration.js'
import { string } from '../../../lib/json/decoders.js'
import type { KindOf } from '../../schema/kind.js'

export interface AliasOptions {
  readonly type: 'alias'
  /** '' for the whole node. */
  readonly service: string
  /** '' for this node. */
  readonly node: string
}

/** Mirrors the health of a local service, a node, or a service on another node. */
export const alias: KindOf<AliasOptions> = {
  name: 'alias',
  targets: ['alias_service', 'alias_node'],
  example: { alias_service: 'shop' },
  keys: {
    alias_service: {
      value: 'text',
      description: 'Mirror the health of the service with this ID, on this node or on `alias_node`.',
      api: ['AliasService'],
    },
    alias_node: {
      value: 'text',
      description: 'Mirror the health of the given node, or of `alias_service` on it.',
      api: ['AliasNode'],
    },
  },
  polled: false,
  validate(written, diagnostics) {
    if (durationOf(written.interval) === undefined) return
    diagnostics.warning(
      ['interval'],
      'no-effect',
      'interval has no effect: an alias check updates as soon as its target changes',
    )
  },
  options: written => ({ type: 'alias', service: written.alias_service ?? '', node: written.alias_node ?? '' }),
  storedOptions: { service: string, node: string },
}
