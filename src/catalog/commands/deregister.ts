import { MusterError } from '../../lib/errors.js'
import type { CatalogCommand } from '../api.js'
import { assertNodeNotMirrored } from '../mirrored.js'
import { assertNodeNotDeclared } from './declared/origin.js'
import { drafted } from './draft.js'

/** Body of `PUT /v1/catalog/deregister`. */
export interface DeregisterRequest {
  readonly node: string
  readonly serviceId?: string
  readonly checkId?: string
}

/**
 * Removes a service with its checks, or else a check, or else the whole node. A missing entry is not an error. Returns
 * the number of writes. Rejects with DEREGISTER_INVALID if no node is given.
 */
export const deregister = ({
  node,
  serviceId = '',
  checkId = '',
}: DeregisterRequest): CatalogCommand<{ readonly writes: number }> =>
  drafted(draft => {
    if (node === '') throw new MusterError('DEREGISTER_INVALID', 'Must provide node')
    assertNodeNotMirrored(draft.state, node)
    if (serviceId !== '') {
      const service = draft.state.services.get(node, serviceId)
      if (service !== undefined) draft.deleteService(service)
    } else if (checkId !== '') {
      const check = draft.state.checks.get(node, checkId)
      if (check !== undefined) draft.deleteCheck(check)
    } else {
      const found = draft.nodeNamed(node)
      if (found === undefined) draft.deleteContents(node)
      else draft.deleteNode(found)
    }
    if (draft.size > 0) assertNodeNotDeclared(draft, node)
    return { writes: draft.size }
  })
