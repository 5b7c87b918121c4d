import type { AclAuthorizer, Caller, ResultFilter } from '../../model/acl/access.js'
import type { ChangeEntry } from '../../model/changes.js'
import { AclFilter } from '../../policy/index.js'

export const changeResources: ResultFilter = ['node', 'service', 'session', 'query', 'key', 'secrets']

/** Shows a caller the changes of the objects that it may read. */
export class ChangeFilter {
  readonly #caller: Caller
  readonly #filter: AclFilter

  constructor(caller: Caller) {
    this.#caller = caller
    this.#filter = AclFilter.of(caller, changeResources)
  }

  get hasFiltered(): boolean {
    return this.#filter.hasFiltered
  }

  /** Whether the caller may read any kind of object. An instance requires the permission for its node too. */
  get canReadAny(): boolean {
    const { authorizer } = this.#caller
    return (
      (['node', 'session', 'query', 'key'] as const).some(resource => authorizer.allowsSome(resource, 'read'))
      || (['acl', 'keyring', 'operator'] as const).some(resource => this.#allows(resource))
    )
  }

  canRead({ Kind, Node = '', Service = '', Name = '' }: ChangeEntry): boolean {
    const filter = this.#filter
    switch (Kind) {
      case 'gap':
      case 'snapshot':
        return true
      case 'node':
      case 'check':
      case 'maintenance':
        return filter.canReadCheck({ node: Node, serviceName: Service })
      case 'service':
        return filter.canReadInstance(Node, Service)
      case 'session':
        return filter.canRead('session', Node)
      case 'key':
        return filter.canRead('key', Name)
      case 'query':
        return filter.canReadSecrets || (Name !== '' && filter.canRead('query', Name))
      case 'keyring':
        return this.#allows('keyring')
      case 'raft':
        return this.#allows('operator')
      case 'token':
      case 'policy':
      case 'role':
      case 'auth-method':
      case 'binding-rule':
      case 'join-token':
      case 'enrollment':
        return this.#allows('acl')
      default:
        // A kind that a later release has recorded.
        return filter.canReadSecrets
    }
  }

  /** Removes the actor, and the names of the services and the server, unless the caller may read them. */
  redact(entry: ChangeEntry): ChangeEntry {
    const { unrestricted, authorizer } = this.#caller
    if (unrestricted) return entry
    return {
      ...entry,
      Server: this.serverName(entry.Server),
      ...(entry.Kind === 'gap' && entry.Node !== undefined && { Node: this.serverName(entry.Node) }),
      Services: entry.Services?.filter(name => authorizer.allows('service', 'read', name)),
      Detail: visibleDetail(entry, authorizer),
      ...(entry.Actor !== undefined && !this.#allows('acl') && { Actor: undefined, ActorHidden: true }),
    }
  }

  serverName(name: string): string {
    return this.#filter.canReadRequestedNode(name) ? name : 'a server'
  }

  #allows(resource: 'acl' | 'keyring' | 'operator'): boolean {
    return this.#caller.authorizer.allows(resource, 'read')
  }
}

/**
 * Returns the `Detail` of an entry that a caller may see. Release 0.4.0 recorded a rename as one update under the new
 * name, with the previous name in its `Detail`.
 */
function visibleDetail({ Kind, Detail }: ChangeEntry, authorizer: AclAuthorizer): string | undefined {
  const mayHideName = (Kind === 'service' || Kind === 'query') && !authorizer.allowsAll(Kind, 'read')
  return mayHideName && Detail?.includes('name from "') === true ? 'changed name' : Detail
}
