import { statSync } from 'node:fs'
import type { AclOrigin } from '../../catalog/index.js'
import type { DeclaredAclSource, DeclaredAclEntry } from '../../acl/store/index.js'
import { deferred, type Deferred } from '../../lib/async/deferred.js'
import { MusterError } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { isUuid } from '../../lib/text/uuid.js'
import type { Declared } from '../../config/index.js'

/** The ACL objects declared in this agent's config files, as of the last load. */
export class DeclaredAccessFiles implements DeclaredAclSource {
  #declared: Declared['access']
  #entries: readonly DeclaredAclEntry[]
  #changed: Deferred<void> = deferred()

  constructor(declared: Declared['access']) {
    this.#declared = declared
    this.#entries = withLocations(declared)
  }

  get entries(): readonly DeclaredAclEntry[] {
    return this.#entries
  }

  get changed(): Promise<void> {
    return this.#changed.promise
  }

  /**
   * Applies a reload. An explicit reload always counts as a change, because a token's secret is in a separate
   * file that may have changed.
   */
  update(declared: Declared['access'], { isExplicit }: { readonly isExplicit: boolean }): void {
    if (declared === this.#declared && !isExplicit) return
    this.#declared = declared
    this.#entries = withLocations(declared)
    this.#changed.resolve()
    this.#changed = deferred()
  }
}

const withLocations = (declared: Declared['access']): readonly DeclaredAclEntry[] =>
  [...declared.values()].map(({ definition, origin }) => ({ definition, location: `${origin.file}:${origin.line}` }))

/**
 * Reads the secret file of a declared token.
 * @throws MusterError SECRET_FILE if there is no secret, or the file is accessible to group or others
 */
export function readSecretFile(file: string): string {
  const stats = statSync(file, { throwIfNoEntry: false })
  const text = stats === undefined ? undefined : readSmallFile(file)
  if (stats === undefined || text === undefined)
    throw new MusterError('SECRET_FILE', `${file} does not exist`, {
      hint: `create a secret: (umask 077; cat /proc/sys/kernel/random/uuid > ${file})`,
    })
  if ((stats.mode & 0o077) !== 0)
    throw new MusterError('SECRET_FILE', `${file} is accessible to users other than its owner`, {
      hint: `chmod 600 ${file}`,
    })
  const secret = text.trim()
  if (!isUuid(secret))
    throw new MusterError('SECRET_FILE', `${file} does not contain a UUID`, {
      hint: `write one: cat /proc/sys/kernel/random/uuid > ${file}`,
    })
  return secret
}

/** Returns the log fields for an ACL object. They never include a secret. */
export const logFields = (
  { kind, name }: DeclaredAclEntry['definition'] | AclOrigin,
  location: string,
): Readonly<Record<string, unknown>> => ({ kind, name, at: location })
