import type { FlagSpec } from '../../lib/process/flags.js'

/** Formats a flag for help output: `-node=NAME`. */
export function flagUsage(flag: FlagSpec): string {
  const names = [flag.name, ...(flag.aliases ?? [])].map(name => `-${name}`).join(', ')
  return flag.type === 'bool' ? names : `${names}=${flag.placeholder ?? (flag.type === 'int' ? 'N' : 'VALUE')}`
}
