import type { ProblemCode } from '../../lib/problem.js'

/** The first word of a code. "not" names nothing, so the codes that start with it are listed in full. */
type TopicKey<Code> = Code extends `not-${string}` ? Code : Code extends `${infer Word}-${string}` ? Word : Code

const topics: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'acl': 'acl',
    'address': 'address',
    'advisory': 'checks',
    'alias': 'checks',
    'catalog': 'catalog',
    'certificate': 'certificates',
    'change': 'changes',
    'check': 'checks',
    'checks': 'checks',
    'cluster': 'cluster',
    'config': 'configuration',
    'data': 'cluster',
    'declared': 'declared',
    'disk': 'disk',
    'dns': 'dns',
    'etcd': 'etcd',
    'export': 'export',
    'member': 'cluster',
    'mirror': 'mirror',
    'move': 'cluster',
    'no': 'cluster',
    'node': 'node',
    'not-enrolled': 'enrollment',
    'not-listening': 'ports',
    'query': 'queries',
    'rate': 'requests',
    'registrations': 'registrations',
    'request': 'requests',
    'restart': 'configuration',
    'restore': 'snapshot',
    'server': 'server',
    'snapshot': 'snapshot',
    'source': 'docker',
    'store': 'disk',
    'sync': 'sync',
    'template': 'template',
    'views': 'cache',
    'watch': 'requests',
    'write': 'disk',
  } satisfies Record<TopicKey<ProblemCode>, string>),
)

/** Returns the topic under which doctor lists a problem. An agent of a later release may report an unknown code. */
export const topicOf = (code: string): string => topics.get(code) ?? topics.get(code.replace(/-.*/, '')) ?? 'agent'
