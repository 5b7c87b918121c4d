import { fieldsOf, objectsOf, type Fields } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { bracketed, hostPort } from '../../lib/net/host-port.js'
import { parseBool } from '../../lib/text/parse-bool.js'
import { trustAnchors } from '../../lib/text/pem-certificates.js'
import { execHint, invalid, type AutoJoinProvider } from '../provider.js'
import { allPages, requestJson } from '../request.js'

export const serviceAccount = '/var/run/secrets/kubernetes.io/serviceaccount'
const portAnnotation = 'consul.hashicorp.com/auto-join-port'

export const k8s: AutoJoinProvider<'namespace' | 'label_selector' | 'field_selector' | 'host_network'> = {
  name: 'k8s',
  keys: ['namespace', 'label_selector', 'field_selector', 'host_network'],
  prepare({ namespace = 'default', label_selector: labels = '', field_selector: fields = '', host_network = 'false' }) {
    const onHost = parseBool(host_network)
    if (onHost === undefined) throw invalid('host_network must be true or false')
    return async ({ env, signal, secrets }) => {
      const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env
      if (!host) throw new Error(`KUBERNETES_SERVICE_HOST is not set; outside a pod, ${execHint}`)
      // Read for each lookup, because the token rotates.
      const token = readServiceAccountFile('token')
      const ca = readCa()
      secrets.add(token)
      const url = new URL(`https://${bracketed(host)}:${port}/api/v1/namespaces/${encodeURIComponent(namespace)}/pods`)
      let pods = 0
      const found = await allPages(async page => {
        const query = { labelSelector: labels, fieldSelector: fields, limit: '250', continue: page }
        url.search = new URLSearchParams(query).toString()
        const list = await requestJson(url, { headers: { authorization: `Bearer ${token}` }, ca, signal })
        const addresses = objectsOf(list.items).map(pod => podAddress(pod, onHost))
        pods += addresses.length
        return { addresses, next: fieldsOf(list.metadata).continue }
      })
      if (found.length === 0 && pods > 0) throw new Error('pods match, but none is running and ready')
      return found
    }
  },
}

function readServiceAccountFile(name: string): string {
  const text = readSmallFile(`${serviceAccount}/${name}`)
  if (text !== undefined) return text.trim()
  throw new Error(`there is no ${serviceAccount}/${name}; set automountServiceAccountToken for the pod`)
}

function readCa(): string {
  const text = readServiceAccountFile('ca.crt')
  try {
    return trustAnchors(text)
  } catch (cause) {
    throw new Error(`${serviceAccount}/ca.crt is invalid: ${errorMessage(cause)}`, { cause })
  }
}

/** Returns undefined for a pod that is not running, is unready, or lacks the port that its annotation names. */
export function podAddress({ metadata, spec, status }: Fields, onHost: boolean): string | undefined {
  const { phase, conditions, [onHost ? 'hostIP' : 'podIP']: address } = fieldsOf(status)
  const isUnready = objectsOf(conditions).some(one => one.type === 'Ready' && one.status !== 'True')
  if (phase !== 'Running' || isUnready || typeof address !== 'string') return undefined
  const annotatedPort = fieldsOf(fieldsOf(metadata).annotations)[portAnnotation] ?? ''
  if (annotatedPort === '') return address
  const named = objectsOf(fieldsOf(spec).containers)
    .flatMap(({ ports }) => objectsOf(ports))
    .find(({ name }) => name === annotatedPort)
  const port = Number(named?.[onHost ? 'hostPort' : 'containerPort'] ?? annotatedPort)
  return port > 0 ? hostPort(address, port) : undefined
}
