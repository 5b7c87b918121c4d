import type { RemoteRights, Wan } from '../cluster/index.js'
import { tokenForHeader, tokenHeader } from '../common/token-header.js'
import { MusterError } from '../common/errors.js'
import { limitedSignal } from '../common/limited-signal.js'
import { isObject } from '../common/plain-data.js'
import type { Settings } from '../config/index.js'

/** How long the primary datacenter has for an answer, in ms: a request waits for it. */
const answerTimeoutMs = 3000

/**
 * Asks the primary datacenter what the holder of a token may do in this one.
 * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403) as that one refuses it; CLUSTER_UNREACHABLE
 */
export const askPrimary = (
  { datacenter, primaryDatacenter: source, acl: { defaultPolicy } }: Settings,
  wan: Pick<Wan, 'route'>,
): ConstructorParameters<typeof RemoteRights>[0]['pool'] => ({
  call: async (_method, _body, { token = '' } = {}) => {
    const { signal, release } = limitedSignal(new AbortController().signal, answerTimeoutMs)
    try {
      const target = `/v1/internal/acl/rights?for=${datacenter}`
      const headers = token === '' ? [] : [tokenHeader, tokenForHeader(token)]
      const answer = await wan.route(source)?.ask({ method: 'GET', target, headers }, signal)
      if (answer?.status === 403) throw new MusterError(refusalCode(answer.body), answer.body.trim(), { status: 403 })
      const told: unknown = answer?.status === 200 ? JSON.parse(answer.body) : undefined
      if (isObject(told)) return { ...told, defaultPolicy }
      throw new MusterError('CLUSTER_UNREACHABLE', `no server in ${source} could resolve the token`)
    } finally {
      release()
    }
  },
})

const refusalCode = (text: string): string => (text.startsWith('ACL not found') ? 'ACL_NOT_FOUND' : 'ACL_DENIED')
