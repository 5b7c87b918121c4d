import { fieldsOf } from '../lib/data/plain-data.js'
import type { ConfigContent } from './read/content.js'

/** The encryption key and the ACL tokens in the settings of a file, which may be invalid. */
export function keysIn(settings: ConfigContent['settings']): readonly string[] {
  if (settings === undefined) return []
  const values = [settings.encrypt, ...Object.values(fieldsOf(fieldsOf(settings.acl).tokens))]
  return values.filter(value => typeof value === 'string')
}
