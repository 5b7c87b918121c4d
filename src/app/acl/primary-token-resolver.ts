import type { RemoteTokenResolver, Wan } from '../../cluster/index.js'
import { tokenForHeader, tokenHeader } from '../../acl/model/token-header.js'
import { MusterError } from '../../lib/errors.js'
import { limitedSignal } from '../../lib/async/limited-signal.js'
import { isObject } from '../../lib/data/plain-data.js'
import type { Settings } from '../../config/index.js'

/** Timeout for the primary datacenter. Short, because a client request waits for it. */
const responseTimeoutMs = 3000

/**
 * Fetches a token's permissions for this datacenter from the primary datacenter.
 * @throws MusterError ACL_NOT_FOUND or ACL_DENIED (403) if the primary rejects the token; CLUSTER_UNREACHABLE
 */
export const primaryTokenResolver = (
  { datacenter, primaryDatacenter: source, acl: { defaultPolicy } }: Settings,
  wan: Pick<Wan, 'route'>,
): ConstructorParameters<typeof RemoteTokenResolver>[0]['pool'] => ({
  call: async (_method, _body, { token = '' } = {}) => {
    const { signal, release } = limitedSignal(new AbortController().signal, responseTimeoutMs)
    try {
      const target = `/v1/internal/acl/rights?for=${datacenter}`
      const headers = token === '' ? [] : [tokenHeader, tokenForHeader(token)]
      const answer = await wan.route(source)?.ask({ method: 'GET', target, headers }, signal)
      if (answer?.status === 403) throw new MusterError(denialCode(answer.body), answer.body.trim(), { status: 403 })
      const told: unknown = answer?.status === 200 ? JSON.parse(answer.body) : undefined
      if (isObject(told)) return { ...told, defaultPolicy }
      throw new MusterError('CLUSTER_UNREACHABLE', `no server in ${source} could resolve the token`)
    } finally {
      release()
    }
  },
})

const denialCode = (text: string): string => (text.startsWith('ACL not found') ? 'ACL_NOT_FOUND' : 'ACL_DENIED')
