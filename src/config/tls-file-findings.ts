import { errorCode, MusterError } from '../lib/errors.js'
import { noTlsFiles, type TlsSettings } from '../lib/net/certificates/tls-settings.js'
import { tlsFileErrorCodes, readTlsFiles } from '../lib/tls/index.js'
import type { Settings } from './settings.js'
import type { Diagnostic, Origin } from './types.js'

/**
 * Loads the TLS files that the settings name, as the start does. Unusable content is an error. A file that is absent or
 * not readable is a warning, because `validate` also runs in CI; it is left out where `reported` has one for the key.
 */
export function tlsFileFindings(
  { tls, etcd, mirror, server }: Settings,
  origin: (key: string) => Origin | undefined,
  reported: readonly Diagnostic[],
): readonly Diagnostic[] {
  const uses: readonly (readonly [prefixes: readonly string[], files: Partial<TlsSettings>])[] = [
    [['tls.https.', 'tls.defaults.', ''], tls.https],
    [['tls.internal_rpc.', 'tls.defaults.', ''], tls.internalRpc],
    [['store.etcd.'], etcd.endpoints.length > 0 ? etcd : {}],
    [['mirror.'], server && mirror.address !== '' ? mirror : {}],
  ]
  const findings = uses.flatMap(([prefixes, settings]) =>
    // The CAs and the certificate are loaded separately, so that both can be reported.
    [
      { certFile: '', keyFile: '' },
      { caFile: '', caPath: '' },
    ].flatMap(without => load({ ...noTlsFiles, ...settings, ...without }, prefixes, origin)),
  )
  return [...new Map(findings.map(finding => [`${finding.key} ${finding.message}`, finding])).values()].filter(
    ({ code, key }) => !reported.some(one => one.code === code && one.key === key),
  )
}

function load(
  files: TlsSettings,
  prefixes: readonly string[],
  origin: (key: string) => Origin | undefined,
): readonly Diagnostic[] {
  try {
    readTlsFiles(files)
    return []
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    const name = tlsFileErrorCodes[error.code as keyof typeof tlsFileErrorCodes]
    const key = prefixes.map(prefix => prefix + name).find(one => origin(one) !== undefined) ?? name
    const at = origin(key)
    const unreadable = ['ENOENT', 'EACCES'].includes(errorCode(error.cause) ?? '')
    const hint = unreadable ? 'the file was not checked; the agent needs it to start' : error.hint
    return [
      {
        severity: unreadable ? 'warning' : 'error',
        code: unreadable ? 'missing-file' : 'bad-certificate',
        key,
        message: error.message,
        ...(at !== undefined && { at }),
        ...(hint !== undefined && { hint }),
      },
    ]
  }
}
