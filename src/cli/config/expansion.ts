import { expandEnvFlag } from '../../config/index.js'
import { flagIsSet, type ParsedFlags } from '../../lib/process/flags.js'
import type { Io } from '../output/io.js'

/** The option that makes a command expand references in config files, if its flag is set. */
export const expansionOf = (flags: ParsedFlags, { env }: Pick<Io, 'env'>): { readonly expandFrom?: Io['env'] } =>
  flagIsSet(flags, expandEnvFlag.name) ? { expandFrom: env } : {}
