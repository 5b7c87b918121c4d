import { run } from './run.js'

/** A self-signed certificate and its key, as PEM. */
export interface TestCertificate {
  readonly cert: string
  readonly key: string
}

/** Creates a certificate for these DNS names with openssl. It has no IP address, so 127.0.0.1 does not match it. */
export async function testCertificate(...names: readonly string[]): Promise<TestCertificate> {
  const result = await run('openssl', [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-nodes',
    '-days',
    '2',
    '-keyout',
    '-',
    '-out',
    '-',
    '-subj',
    `/CN=${names[0] ?? 'localhost'}`,
    '-addext',
    `subjectAltName=${names.map(name => `DNS:${name}`).join(',')}`,
  ])
  const pick = (label: string): string => {
    const found = new RegExp(`-----BEGIN ${label}-----[^-]+-----END ${label}-----\n`).exec(result.out)
    if (found === null) throw new Error(`openssl made no ${label}: ${result.err}`)
    return found[0]
  }
  return { cert: pick('CERTIFICATE'), key: pick('PRIVATE KEY') }
}
