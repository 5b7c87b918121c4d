import type { KubernetesConfig } from '../../policy/index.js'
import { errorMessage } from '../../lib/errors.js'
import { tryParseObject, fieldsOf, type Fields } from '../../lib/data/plain-data.js'
import { text } from '../../lib/json/lenient.js'
import type { ProviderFetch, ProviderRequest, ProviderResponse } from './fetch.js'
import type { VerifiedIdentity } from './identity.js'
import { loginFailed, maxQuoted } from './errors.js'
import { readSignedToken } from './signature.js'

interface ServiceAccount {
  readonly namespace: string
  readonly name: string
  readonly uid: string
}

/** The annotation that overrides a service account's service name. */
const nameAnnotation = 'consul.hashicorp.com/service-name'

/**
 * Resolves a token to its service account through the Kubernetes API, applying the name annotation.
 * @throws MusterError ACL_LOGIN_FAILED with Consul's message
 */
export async function identifyByKubernetes(
  bearer: string,
  config: KubernetesConfig,
  { providerFetch, closing }: { readonly providerFetch: ProviderFetch; readonly closing: AbortSignal },
): Promise<VerifiedIdentity> {
  const token = readSignedToken(bearer)
  if (typeof token === 'string') throw loginFailed(`failed to parse and validate JWT: ${token}`)
  const { caCert, serviceAccountJwt } = config
  const host = config.host.replace(/\/$/, '')
  const call = (path: string, operation: string, body?: unknown): Promise<Fields> =>
    callKubernetes(providerFetch, { url: host + path, caCert, bearer: serviceAccountJwt, body }, operation, closing)
  const review = await call('/apis/authentication.k8s.io/v1/tokenreviews', 'post tokenreviews.authentication.k8s.io', {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenReview',
    spec: { token: token.text },
  })
  const account = reviewedAccount(review)
  const found = await call(
    `/api/v1/namespaces/${encodeURIComponent(account.namespace)}/serviceaccounts/${encodeURIComponent(account.name)}`,
    `get serviceaccounts ${account.name}`,
  )
  const name = text(fieldsOf(fieldsOf(found.metadata).annotations)[nameAnnotation]) || account.name
  const serviceaccount = { ...account, name }
  return {
    selectable: { serviceaccount },
    variables: new Map(Object.entries(serviceaccount).map(([key, value]) => [`serviceaccount.${key}`, value])),
  }
}

function reviewedAccount(review: Fields): ServiceAccount {
  const status = fieldsOf(review.status)
  if (text(status.error) !== '') throw loginFailed(`lookup failed: ${text(status.error)}`)
  if (status.authenticated !== true) throw loginFailed('lookup failed: service account jwt not valid')
  const user = fieldsOf(status.user)
  const parts = text(user.username).split(':')
  const [system, kind, namespace, name] = parts
  if (parts.length !== 4 || namespace === undefined || name === undefined)
    throw loginFailed('lookup failed: unexpected username format')
  if (system !== 'system' || kind !== 'serviceaccount')
    throw loginFailed('lookup failed: username returned is not a service account')
  return { namespace, name, uid: text(user.uid) }
}

async function callKubernetes(
  providerFetch: ProviderFetch,
  request: ProviderRequest,
  operation: string,
  closing: AbortSignal,
): Promise<Fields> {
  let reply: ProviderResponse
  try {
    reply = await providerFetch(request, closing)
  } catch (error) {
    throw loginFailed(`${operation}: ${errorMessage(error)}`, { cause: error })
  }
  const fields = tryParseObject(reply.text)
  if (reply.status >= 200 && reply.status < 300) {
    if (fields === undefined) throw loginFailed(`${operation}: the response is not a JSON object`)
    return fields
  }
  const message = typeof fields?.message === 'string' ? fields.message.slice(0, maxQuoted) : undefined
  throw loginFailed(
    message ?? `an error on the server ("unknown") has prevented the request from succeeding (${operation})`,
    reply.status === 401 || reply.status === 403
      ? { hint: 'the ServiceAccountJWT of the auth method needs create on tokenreviews and get on serviceaccounts' }
      : {},
  )
}
