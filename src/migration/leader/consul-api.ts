import type { ConsulApi } from '../mirror/consul-client.js'
import type { Settings } from '../../config/index.js'
import { readTlsFiles } from '../../lib/tls/index.js'

/** @throws MusterError if the CA file cannot be read */
export const consulApiOf = ({ address, token, caFile }: Settings['mirror']): ConsulApi => ({
  address,
  token,
  caCert: readTlsFiles({ caFile, caPath: '', certFile: '', keyFile: '' }).ca?.join('') ?? '',
})
