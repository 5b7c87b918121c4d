import type { DeclaredAclKind } from '../../policy/index.js'
import { MusterError } from '../../lib/errors.js'
import type { CatalogReads, CatalogCommand } from '../api.js'
import { declaredKey } from '../keys.js'

/**
 * Returns the position that declares an ACL object, such as `conf/acl.hcl:4`, or undefined if it was created through
 * the API.
 * @param id the ID of a policy, role or binding rule, the accessor ID of a token, or the name of an auth method
 */
export const declaredLocation = (
  { aclOrigins }: Pick<CatalogReads, 'aclOrigins'>,
  kind: DeclaredAclKind,
  id: string,
): string | undefined => aclOrigins.get(declaredKey({ kind, id }))?.location

/**
 * Wraps an API write. Rejects it with ACL_DECLARED (409) if a config file declares the object, since the change would
 * be reverted.
 */
export const unlessDeclared =
  <Result>(kind: DeclaredAclKind, id: string, command: CatalogCommand<Result>): CatalogCommand<Result> =>
  state => {
    const location = declaredLocation(state, kind, id)
    if (location === undefined) return command(state)
    const { name = '' } = state.aclOrigins.get(declaredKey({ kind, id })) ?? {}
    return {
      rejection: new MusterError(
        'ACL_DECLARED',
        `the ${kind.replace('-', ' ')} ${JSON.stringify(name)} is declared at ${location}: change it there`,
        { status: 409, hint: 'the agent reloads a file as soon as it changes' },
      ),
    }
  }
