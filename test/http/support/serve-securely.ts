import type { Test } from 'tap'
import type { ListenerTls } from '../../../src/lib/net/certificates/tls-settings.js'
import { testCa, writePem, type TestCa } from '../../support/test-ca.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { serve, type Served } from './serve.js'
import { settingsWith } from './settings.js'

/** The path that `curl` requests. */
export const leader = '/v1/status/leader'

interface Secured extends Served {
  readonly folder: string
  readonly testCa: TestCa
  /** Port of the HTTPS API. */
  readonly secure: number
  /** Runs curl against the HTTPS API and returns its exit code and output. */
  readonly curl: (...args: readonly string[]) => Promise<{ readonly code: number | null; readonly out: string }>
}

/** Starts the API with an HTTPS port. */
export async function serveSecurely(
  t: Test,
  more: Partial<ListenerTls> = {},
  limits = {},
  options: Parameters<typeof serve>[2] = {},
): Promise<Secured> {
  const folder = temporaryDirectory(t)
  const authority = testCa()
  const { cert, key } = authority.sign('api.test')
  const files = writePem(folder, { ca: authority.ca, cert, key })
  const usual = settingsWith()
  const served = await serve(
    t,
    {
      addresses: { ...usual.addresses, https: ['127.0.0.1'] },
      ports: { ...usual.ports, https: 0 },
      limits: { ...usual.limits, ...limits },
      tls: {
        ...usual.tls,
        https: { ...usual.tls.https, caFile: files.ca, certFile: files.cert, keyFile: files.key, ...more },
      },
    },
    options,
  )
  const secure = served.server.addresses.find(({ scheme }) => scheme === 'https')?.port ?? 0
  const curl: Secured['curl'] = async (...args) => {
    const { code, out } = await run('curl', [
      '-s',
      '--cacert',
      files.ca,
      ...args,
      `https://127.0.0.1:${secure}${leader}`,
    ])
    return { code, out }
  }
  return { ...served, folder, testCa: authority, secure, curl }
}
