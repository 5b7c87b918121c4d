// @requires own-network
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import os from 'node:os'
import { text } from 'node:stream/consumers'
import type { Test } from 'tap'

if (Object.keys(os.networkInterfaces()).join() !== 'lo')
  throw new Error('this test needs a network namespace with only loopback: run it with "npm test"')

export interface MockRequest {
  readonly method: string
  readonly path: string
  readonly query: URLSearchParams
  readonly headers: http.IncomingHttpHeaders
  readonly body: string
}

type Reply = readonly [status: number, body: string | object, headers?: http.OutgoingHttpHeaders]

/** The metadata services of EC2 and GCE, and an API that the test scripts. */
export interface CloudMock {
  readonly url: string
  /** Points every metadata and API address at this mock. */
  readonly env: Readonly<Record<string, string>>
  readonly requests: MockRequest[]
  /** The credentials of the instance role. */
  role: object | undefined
  /** Takes precedence over the metadata services. 'hang' sends no response. */
  api: (request: MockRequest) => Reply | 'hang' | undefined
}

export async function startCloudMock(t: Test): Promise<CloudMock> {
  const server = http.createServer((incoming, response) => {
    void text(incoming).then(body => {
      const { pathname: path, searchParams: query } = new URL(incoming.url ?? '', url)
      const request = { method: incoming.method ?? '', path, query, headers: incoming.headers, body }
      mock.requests.push(request)
      const reply = mock.api(request) ?? metadata(request, mock.role)
      if (reply === 'hang') return
      const [status, content, headers] = reply
      response.writeHead(status, headers).end(typeof content === 'string' ? content : JSON.stringify(content))
    })
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const url = `http://${host}`
  const env = {
    AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
    GCE_METADATA_HOST: host,
    CLOUDSDK_API_ENDPOINT_OVERRIDES_COMPUTE: `${url}/compute/v1/`,
  }
  const role = { AccessKeyId: 'ASIAROLE', SecretAccessKey: 'role-secret', Token: 'role-session' }
  const mock: CloudMock = { url, env, requests: [], role, api: () => undefined }
  return mock
}

function metadata({ method, path, headers }: MockRequest, role: object | undefined): Reply {
  if (path === '/latest/api/token')
    return method === 'PUT' && headers['x-aws-ec2-metadata-token-ttl-seconds'] ? [200, 'imds-session'] : [400, '']
  if (headers['x-aws-ec2-metadata-token'] !== 'imds-session' && headers['metadata-flavor'] !== 'Google')
    return [401, '']
  const content = {
    '/latest/meta-data/placement/region': 'eu-west-1',
    '/latest/meta-data/iam/security-credentials/': role && 'joiner',
    '/latest/meta-data/iam/security-credentials/joiner': role,
    '/computeMetadata/v1/project/project-id': 'own-project',
    '/computeMetadata/v1/instance/service-accounts/default/token': role && { access_token: 'gce-bearer' },
  }[path]
  return content === undefined ? [404, ''] : [200, content]
}

/** A response to DescribeInstances. Each instance has a second interface with other addresses. */
export function ec2Page(addresses: readonly string[], next = ''): string {
  const instance = (address: string, at: number): string =>
    `<item><dnsName/><privateIpAddress>${address}</privateIpAddress><ipAddress>192.0.2.${at}</ipAddress>
      <networkInterfaceSet><item><privateIpAddress>10.9.9.9</privateIpAddress><description />
        <ipv6AddressesSet><item><ipv6Address>fd00::${at}</ipv6Address></item></ipv6AddressesSet>
      </item></networkInterfaceSet></item>`
  return `<?xml version="1.0" encoding="UTF-8"?>
    <DescribeInstancesResponse xmlns="http://ec2.amazonaws.com/doc/2016-11-15/">
      <reservationSet><item><instancesSet>${addresses.map(instance).join('')}</instancesSet></item></reservationSet>
      ${next === '' ? '' : `<nextToken>${next}</nextToken>`}
    </DescribeInstancesResponse>`
}
