// @requires etcd
import { execFileSync } from 'node:child_process'
import os from 'node:os'
import path from 'node:path'
import { ReleaseAgent } from '../agent.js'
import { isAtLeast, type Release } from '../releases.js'
import { managementToken } from '../sample-data.js'

/**
 * A cluster's data holds the addresses of its members, so they are fixed, and the cluster needs a network namespace of
 * its own. They are not loopback addresses, because an agent does not record those in `local-address`.
 */
const hosts = {
  s1: '198.51.100.1',
  s2: '198.51.100.2',
  s3: '198.51.100.3',
  client: '198.51.100.4',
  enrolled: '198.51.100.5',
  newcomer: '198.51.100.6',
}

export const hasJoinTokens = (release: Release): boolean => isAtLeast(release, '0.4.0')

/** The agents of the cluster that a release writes. */
export class Agents {
  readonly s1: ReleaseAgent
  readonly servers: readonly ReleaseAgent[]
  /** A client agent that is set up with files. */
  readonly client: ReleaseAgent
  /** A client agent that joins with a join token. It is a member only if the release has join tokens. */
  readonly enrolled: ReleaseAgent
  /** Is not started before the upgrade. */
  readonly newcomer: ReleaseAgent
  readonly members: readonly ReleaseAgent[]

  /** Also assigns the agents' addresses to the loopback interface. */
  constructor(release: Release, directory: string) {
    assignAddresses()
    const token = release.hasAcls ? managementToken : undefined
    const create = (name: keyof typeof hosts, isInsecure = !release.hasAcls) =>
      new ReleaseAgent({ name, host: hosts[name], directory: path.join(directory, name), token, isInsecure })
    this.s1 = create('s1')
    this.servers = [this.s1, create('s2'), create('s3')]
    this.client = create('client')
    this.enrolled = create('enrolled')
    // It listens on its address before it has enrolled.
    this.newcomer = create('newcomer', true)
    this.members = [...this.servers, this.client, ...(hasJoinTokens(release) ? [this.enrolled] : [])]
  }
}

function assignAddresses(): void {
  if (Object.keys(os.networkInterfaces()).some(name => name !== 'lo'))
    throw new Error('the cluster needs a network of its own: put "unshare --net" before the command')
  execFileSync('ip', ['link', 'set', 'lo', 'up'])
  for (const host of Object.values(hosts)) execFileSync('ip', ['address', 'replace', `${host}/32`, 'dev', 'lo'])
}

export function removeAddress(host: string): void {
  execFileSync('ip', ['address', 'delete', `${host}/32`, 'dev', 'lo'])
}
