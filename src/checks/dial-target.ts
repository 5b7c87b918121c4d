import type { DialTarget, DialTls } from '../lib/net/dial.js'
import type { HostPort } from '../lib/net/host-port.js'
import { lookupHost } from '../lib/net/host-resolver.js'
import type { CheckTls } from './types.js'

/** Checks resolve names outside the thread pool, so that one silent name server does not fail the others. */
export const dialTarget = ({ host, port }: HostPort, tls?: DialTls): DialTarget => ({
  host,
  port,
  tls,
  lookup: lookupHost,
})

/** Combines the TLS options of a check with those of the agent. */
export const checkTls = (
  options: { readonly tlsServerName: string; readonly tlsSkipVerify: boolean },
  { context, serverName }: CheckTls,
  protocol?: 'h2',
): DialTls => ({
  secureContext: context(),
  serverName: options.tlsServerName || serverName(),
  rejectUnauthorized: !options.tlsSkipVerify,
  ...(protocol !== undefined && { ALPNProtocols: [protocol] }),
})
