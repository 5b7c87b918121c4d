import type { ClientRequest, OutgoingHttpHeaders, RequestOptions } from 'node:http'
import type { Socket } from 'node:net'
import { dial, startTls, type Dialed, type DialTarget, type DialTls } from '../net/dial.js'
import { networkReason } from '../net/dial-error.js'
import { hostPort, type HostPort } from '../net/host-port.js'
import { dialRequest } from './dial-request.js'
import type { WebProxy } from './proxy-variables.js'

type Destination = HostPort & Pick<DialTarget, 'tls' | 'timeoutMs'>

/**
 * Like {@link dialRequest}, through a web proxy, which resolves the destination's name. TLS goes through a tunnel, and
 * the destination never receives the proxy's credentials.
 * @param proxyTls returns the options for a proxy that itself has an https URL
 */
export function proxyRequest(
  proxy: WebProxy,
  proxyTls: () => DialTls,
  destination: Destination,
  options: Omit<RequestOptions, 'agent'> & { readonly path: string; readonly headers: OutgoingHttpHeaders },
): ClientRequest {
  const { host, port, tls, timeoutMs } = destination
  const via = { host: proxy.host, port: proxy.port, timeoutMs, tls: proxy.usesTls ? proxyTls() : undefined }
  if (tls !== undefined)
    return dialRequest(destination, options, (_, done) => tunnel(proxy, via, { host, port, tls }, done))
  const path = `http://${hostPort(host, port).replace(/:80$/, '')}${options.path}`
  return dialRequest(destination, { ...options, path, headers: { ...options.headers, ...proxy.headers } }, (_, done) =>
    dial(via, outcome => {
      done(outcome instanceof Error ? proxyError(proxy, networkReason(outcome)) : outcome)
    }),
  )
}

const proxyError = ({ host, port }: HostPort, reason: string): Error =>
  new Error(`proxy ${hostPort(host, port)}: ${reason}`)

/** Has the contract of {@link dial}. */
function tunnel(
  proxy: WebProxy,
  via: DialTarget,
  { host, port, tls }: HostPort & { readonly tls: DialTls },
  done: Dialed,
): () => void {
  const address = hostPort(host, port)
  const headers = { host: address, connection: 'keep-alive', ...proxy.headers }
  const request = dialRequest(via, { method: 'CONNECT', path: address, headers })
  let connection: Socket | undefined
  let isDone = false
  const close = (): void => {
    isDone = true
    request.destroy()
    connection?.destroy()
  }
  const finish = (outcome: Socket | Error): void => {
    if (isDone) return
    isDone = true
    if (outcome instanceof Error) close()
    done(outcome)
  }
  request.on('error', error => {
    finish(proxyError(proxy, networkReason(error)))
  })
  request.on('connect', ({ statusCode = 0, statusMessage = '' }, socket) => {
    connection = socket
    try {
      if (statusCode < 200 || statusCode > 299) throw proxyError(proxy, `${statusCode} ${statusMessage}`)
      const secure = (connection = startTls(socket, host, tls))
      secure.on('error', finish).once('secureConnect', () => {
        finish(secure)
      })
    } catch (error) {
      finish(error as Error)
    }
  })
  request.end()
  return close
}
