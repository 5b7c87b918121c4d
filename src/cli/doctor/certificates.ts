import { X509Certificate } from 'node:crypto'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { TlsFiles } from '../../lib/net/certificates/tls-settings.js'
import { expiriesOf, readTlsFiles, expiryWarning } from '../../lib/tls/index.js'
import type { DoctorResult, DoctorContext } from './types.js'

const day = 86_400_000

/** Checks that the configured certificates and CAs are usable and not about to expire. */
export function examineCertificates({ settings: { tls, etcd, mirror } }: DoctorContext): readonly DoctorResult[] {
  const uses = [tls.https, tls.internalRpc].filter(({ certFile }) => certFile !== '')
  const cas = [tls.https, tls.internalRpc, ...[etcd, mirror].map(({ caFile }) => ({ caFile, caPath: '' }))]
  return [
    ...[...new Map(uses.map(files => [files.certFile, files])).values()].map(examine),
    ...[...new Map(cas.map(files => [files.caFile + files.caPath, files])).values()].flatMap(examineCas),
  ]
}

function examineCas({ caFile, caPath }: Pick<TlsFiles, 'caFile' | 'caPath'>): readonly DoctorResult[] {
  const topic = 'certificates'
  try {
    const files = { caFile, caPath, certFile: '', keyFile: '' }
    return expiriesOf(
      readTlsFiles(files),
      files,
    )(Date.now()).map(({ code, cause, remedy }) => ({
      topic,
      message: cause,
      remedy,
      state: code === 'certificate-expired' ? 'bad' : 'warning',
    }))
  } catch (error) {
    return [{ topic, state: 'warning', message: errorMessage(error) }]
  }
}

function examine(files: TlsFiles): DoctorResult {
  const topic = 'certificates'
  try {
    const { pair } = readTlsFiles(files)
    if (pair === undefined) return { topic, state: 'bad', message: `there is no key_file for ${files.certFile}` }
    const days = Math.floor((Date.parse(new X509Certificate(pair.cert).validTo) - Date.now()) / day)
    if (days >= expiryWarning.certificateDays)
      return { topic, state: 'good', message: `${files.certFile} is valid for ${days} days` }
    const message = days < 0 ? `${files.certFile} has expired` : `${files.certFile} expires in ${days} days`
    const remedy = 'replace the file; the next connection uses the new certificate'
    return { topic, state: days < 0 ? 'bad' : 'warning', message, remedy }
  } catch (error) {
    const remedy = error instanceof MusterError ? error.hint : undefined
    return { topic, state: 'bad', message: errorMessage(error), ...(remedy !== undefined && { remedy }) }
  }
}
