import {
  encodeDeniedView,
  isExact,
  noFingerprint,
  readViewStreamRequest,
  viewMethods,
  type ViewSubscriptionRequest,
} from '../cluster/client/views/view-messages.js'
import { MusterError } from '../lib/errors.js'
import { fieldsOf } from '../lib/data/plain-data.js'
import type { RpcClient } from '../cluster/rpc/types.js'
import { fromWholeView, wholeViews, type WholeView } from './whole-views.js'

type ViewCalls = Pick<RpcClient, 'call' | 'stream' | 'health' | 'timings'>
type Receive = (message: unknown) => void

const isServed = ({ kind, fingerprint }: ViewSubscriptionRequest): boolean =>
  !isExact(kind) && fingerprint === noFingerprint

/**
 * Wraps the calls of one set of views so that they also work with servers of release 4b75d01, such as those of a
 * datacenter that is upgraded later. Views that those servers lack are reported as rejected, which makes the agent
 * forward the request instead.
 */
export function withWholeViews(rpc: ViewCalls): ViewCalls {
  /** The receivers of the open streams that use the older calls, by stream ID. */
  const legacyStreams = new Map<unknown, Receive>()
  const legacyRequest = (body: unknown, receive: Receive): object => {
    const { stream, datacenter, add, remove } = readViewStreamRequest(body)
    for (const view of add.filter(request => !isServed(request))) receive(encodeDeniedView(view))
    const served = (requests: readonly ViewSubscriptionRequest[]): object[] =>
      requests.filter(isServed).map(({ kind, name, index }) => ({ kind, name, index }))
    return { stream, datacenter, add: served(add), remove: served(remove) }
  }
  return {
    health: address => rpc.health(address),
    get timings() {
      return rpc.timings
    },
    call: (address, method, body, options) => {
      const receive = method === viewMethods.update ? legacyStreams.get(fieldsOf(body).stream) : undefined
      if (receive === undefined) return rpc.call(address, method, body, options)
      return rpc.call(address, wholeViews.update, legacyRequest(body, receive), options)
    },
    stream: async (address, method, body, receive, signal, options) => {
      try {
        await rpc.stream(address, method, body, receive, signal, options)
        return
      } catch (error) {
        if (!(error instanceof MusterError) || error.code !== 'CLUSTER_UNKNOWN_METHOD') throw error
      }
      const { stream } = fieldsOf(body)
      // The first message marks the stream as open, so rejections wait for the server's greeting.
      const rejections: unknown[] = []
      const request = legacyRequest(body, rejection => rejections.push(rejection))
      const translate: Receive = message => {
        receive('hello' in fieldsOf(message) ? message : fromWholeView(message as WholeView))
        for (const rejection of rejections.splice(0)) receive(rejection)
      }
      legacyStreams.set(stream, receive)
      try {
        await rpc.stream(address, wholeViews.stream, request, translate, signal, options)
      } finally {
        legacyStreams.delete(stream)
      }
    },
  }
}
