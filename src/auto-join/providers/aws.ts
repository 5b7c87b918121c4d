import { invalid, execHint, type AutoJoinProvider } from '../provider.js'
import { allPages, requestText } from '../request.js'
import { credentialsOf, instanceMetadata, signedHeaders } from './aws-auth.js'

const keys = [
  ...(['tag_key', 'tag_value', 'region', 'addr_type', 'service', 'endpoint'] as const),
  ...(['access_key_id', 'secret_access_key', 'session_token'] as const),
]

const root = 'DescribeInstancesResponse'
const instance = `${root}/reservationSet/item/instancesSet/item`

/** Whole paths, because the interfaces of an instance repeat its elements. */
const addressPaths = new Map([
  ['private_v4', `${instance}/privateIpAddress`],
  ['public_v4', `${instance}/ipAddress`],
  ['public_v6', `${instance}/networkInterfaceSet/item/ipv6AddressesSet/item/ipv6Address`],
])

export const aws: AutoJoinProvider<(typeof keys)[number]> = {
  name: 'aws',
  keys,
  prepare(values) {
    const { tag_key: key, tag_value: value, addr_type: type = 'private_v4', service = 'ec2', endpoint } = values
    const { access_key_id: id, secret_access_key: secret, session_token: token } = values
    const path = addressPaths.get(type)
    if (service !== 'ec2') throw invalid('provider=aws supports only service=ec2', `for ECS, ${execHint}`)
    if (key === undefined || value === undefined) throw invalid('provider=aws requires tag_key and tag_value')
    if (path === undefined) throw invalid('addr_type must be private_v4, public_v4 or public_v6')
    if (!/^[a-z\d-]*$/.test(values.region ?? '')) throw invalid('region must be a name such as eu-west-1')
    if (endpoint !== undefined && !(/^https?:\/\/[^?#@]+$/.test(endpoint) && URL.canParse(endpoint)))
      throw invalid('endpoint must be an http or https URL without a query or a password')
    const staticCredentials = id === undefined || secret === undefined ? undefined : { id, secret, token }
    if (staticCredentials === undefined && (id ?? secret ?? token) !== undefined)
      throw invalid('credentials require both access_key_id and secret_access_key')
    return async context => {
      const metadata = instanceMetadata(context)
      const credentials = staticCredentials ?? (await credentialsOf(context, metadata))
      const region = values.region ?? (await metadata('placement/region', 'set region='))
      const url = new URL(endpoint ?? `https://ec2.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`)
      return allPages(async page => {
        const body = describeInstances(key, value, page)
        const headers = signedHeaders({ url, body, region, service, credentials, now: new Date() })
        const xml = await requestText(url, { method: 'POST', headers, body, signal: context.signal })
        if (!xml.includes(`<${root}`)) throw new Error(`${url.origin}: the response is not from EC2`)
        return { addresses: textsAt(xml, path), next: textsAt(xml, `${root}/nextToken`)[0] }
      })
    }
  },
}

const describeInstances = (key: string, value: string, page: string): string =>
  new URLSearchParams({
    'Action': 'DescribeInstances',
    'Version': '2016-11-15',
    'Filter.1.Name': `tag:${key}`,
    'Filter.1.Value.1': value,
    'Filter.2.Name': 'instance-state-name',
    'Filter.2.Value.1': 'running',
    'MaxResults': '500',
    ...(page !== '' && { NextToken: page }),
  }).toString()

/** Returns the text of the elements at a path. Enough for EC2, which uses no CDATA, nor entities in these elements. */
function textsAt(xml: string, path: string): readonly string[] {
  const open: string[] = []
  const texts: string[] = []
  for (const [, closes, name = '', rest = '', text = ''] of xml.matchAll(/<(\/?)(\w+)\b([^<>]*)>([^<]*)/g)) {
    if (closes === '/') open.pop()
    else if (!rest.endsWith('/')) {
      open.push(name)
      if (open.length < 16 && open.join('/') === path) texts.push(text.trim())
    }
  }
  return texts
}
