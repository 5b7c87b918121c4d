import { ApiClient } from '../../src/cli/api/client.js'

/** Returns the CLI's client for a port of 127.0.0.1, without a token. */
export const clientOf = (port: number): ApiClient =>
  new ApiClient(
    {
      target: { kind: 'tcp', tls: false, host: '127.0.0.1', port },
      tls: { ca: undefined, pair: undefined, serverName: undefined, verify: true },
      token: '',
      auth: '',
      datacenter: '',
      stale: false,
      namespace: '',
      partition: '',
    },
    () => undefined,
  )
