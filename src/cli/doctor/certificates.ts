import { X509Certificate } from 'node:crypto'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { TlsFiles } from '../../lib/net/certificates/tls-settings.js'
import { expiriesOf, readTlsFiles, expiryWarning } from '../../lib/tls/index.js'
import { isPermissionDenied, rootAdvice } from '../config/permission.js'
import type { DoctorResult, DoctorContext } from './types.js'

const day = 86_400_000
const topic = 'certificates'

type CaFiles = Pick<TlsFiles, 'caFile' | 'caPath'>

/** Checks that the configured certificates and CAs are usable and not about to expire. */
export function examineCertificates({ settings: { tls, etcd, mirror } }: DoctorContext): readonly DoctorResult[] {
  // HTTPS and the cluster ports often use the same files, which are reported once.
  const certificates = new Map<string, TlsFiles>()
  const cas = new Map<string, CaFiles>()
  for (const files of [tls.https, tls.internalRpc]) {
    if (files.certFile !== '') certificates.set(files.certFile, files)
    cas.set(files.caFile + files.caPath, files)
  }
  for (const { caFile } of [etcd, mirror]) cas.set(caFile, { caFile, caPath: '' })
  return [...[...certificates.values()].map(examineCertificate), ...[...cas.values()].flatMap(examineCas)]
}

/** Reports only the CAs that cannot be read, have expired or expire soon. */
function examineCas({ caFile, caPath }: CaFiles): readonly DoctorResult[] {
  const files = { caFile, caPath, certFile: '', keyFile: '' }
  try {
    const problemsAt = expiriesOf(readTlsFiles(files), files)
    return problemsAt(Date.now()).map(({ code, cause, remedy }) => ({
      topic,
      state: code === 'certificate-expired' ? 'bad' : 'warning',
      message: cause,
      remedy,
    }))
  } catch (error) {
    return [notChecked(error) ?? { topic, state: 'warning', message: errorMessage(error) }]
  }
}

function examineCertificate(files: TlsFiles): DoctorResult {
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
    return notChecked(error) ?? { topic, state: 'bad', message: errorMessage(error), remedy }
  }
}

/** A file that this user may not read is no problem of the agent. */
function notChecked(error: unknown): DoctorResult | undefined {
  const message = errorMessage(error)
  return isPermissionDenied(message) ? { topic, state: 'warning', message, remedy: rootAdvice } : undefined
}
