// Credentials and request signing for AWS.
import { createHash, createHmac } from 'node:crypto'
import { tryParseObject } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import { execHint, rejectCredentials, valueOr, type AddressLookupContext } from '../provider.js'
import { requestText } from '../request.js'

export interface AwsCredentials {
  readonly id: string
  readonly secret: string
  readonly token?: string | undefined
}

/** Reads a path below `meta-data`. `advice` ends the error message. */
type Metadata = (path: string, advice: string) => Promise<string>

/** A client of IMDSv2 for one lookup. It sends nothing until it is called. */
export function instanceMetadata({ env, signal }: AddressLookupContext): Metadata {
  const base = valueOr(env.AWS_EC2_METADATA_SERVICE_ENDPOINT, 'http://169.254.169.254')
  let token: string | undefined
  return async (path, advice) => {
    if (env.AWS_EC2_METADATA_DISABLED?.toLowerCase() === 'true')
      throw new Error(`AWS_EC2_METADATA_DISABLED forbids reading the instance metadata; ${advice}`)
    try {
      const ttl = { 'x-aws-ec2-metadata-token-ttl-seconds': '300' }
      token ??= await requestText(new URL('/latest/api/token', base), { method: 'PUT', headers: ttl, signal })
      const headers = { 'x-aws-ec2-metadata-token': token }
      return (await requestText(new URL(`/latest/meta-data/${path}`, base), { headers, signal })).trim()
    } catch (cause) {
      const hops = token === undefined ? ' (a container needs a metadata hop limit of 2)' : ''
      throw new Error(`cannot read the instance metadata${hops}: ${errorMessage(cause)}; ${advice}`, { cause })
    }
  }
}

/** Returns the keys of the environment, or else those of the instance role. These expire, so they are not cached. */
export async function credentialsOf(
  { env, secrets }: AddressLookupContext,
  metadata: Metadata,
): Promise<AwsCredentials> {
  const checked = (id: unknown, secret: unknown, token: unknown): AwsCredentials | undefined => {
    if (typeof id !== 'string' || typeof secret !== 'string' || id === '' || secret === '') return undefined
    const session = typeof token === 'string' && token !== '' ? token : undefined
    for (const value of [id, secret, session ?? '']) secrets.add(value)
    return { id, secret, token: session }
  }
  const fromEnv = checked(env.AWS_ACCESS_KEY_ID, env.AWS_SECRET_ACCESS_KEY, env.AWS_SESSION_TOKEN)
  if (fromEnv !== undefined) return fromEnv
  rejectCredentials(env, [
    ...['AWS_PROFILE', 'AWS_SHARED_CREDENTIALS_FILE', 'AWS_WEB_IDENTITY_TOKEN_FILE'],
    ...['AWS_CONTAINER_CREDENTIALS_RELATIVE_URI', 'AWS_CONTAINER_CREDENTIALS_FULL_URI'],
  ])
  const advice = `attach an instance role, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or ${execHint}`
  const role = await metadata('iam/security-credentials/', advice)
  const keys = tryParseObject(await metadata(`iam/security-credentials/${role}`, advice)) ?? {}
  const found = checked(keys.AccessKeyId, keys.SecretAccessKey, keys.Token)
  if (found === undefined) throw new Error(`the instance role ${role} has no credentials; ${advice}`)
  return found
}

interface FormPost {
  /** Without a query. */
  readonly url: URL
  readonly body: string
  readonly region: string
  readonly service: string
  readonly credentials: AwsCredentials
  readonly now: Date
}

/** Returns the headers of a form POST with Signature Version 4. */
export function signedHeaders({ url, body, region, service, credentials, now }: FormPost): Record<string, string> {
  const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')
  const time = now.toISOString().replace(/[-:]|\.\d+/g, '')
  // In alphabetical order, as the signature requires.
  const headers = {
    'content-type': 'application/x-www-form-urlencoded',
    'host': url.host,
    'x-amz-date': time,
    ...(credentials.token !== undefined && { 'x-amz-security-token': credentials.token }),
  }
  const names = Object.keys(headers).join(';')
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}`)
  const request = ['POST', url.pathname, '', ...lines, '', names, sha256(body)].join('\n')
  const scope = [time.slice(0, 8), region, service, 'aws4_request']
  const signature = [...scope, ['AWS4-HMAC-SHA256', time, scope.join('/'), sha256(request)].join('\n')]
    .reduce((key, text) => createHmac('sha256', key).update(text).digest(), Buffer.from(`AWS4${credentials.secret}`))
    .toString('hex')
  const credential = [credentials.id, ...scope].join('/')
  const authorization = `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=${names}, Signature=${signature}`
  return { ...headers, authorization }
}
