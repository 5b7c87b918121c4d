import { readRules, unknownRuleWords } from '../../acl/policy/index.js'
import { MusterError } from '../../lib/errors.js'
import type { Diagnostic } from '../types.js'

/** The error for a file that holds ACL rules instead of configuration; undefined for any other file. */
export function misplacedRules(file: string, text: string): Diagnostic | undefined {
  if (!/"(?:read|write|list|deny)"/.test(text) || !isRules(text)) return undefined
  return {
    severity: 'error',
    code: 'acl-rules',
    at: { file, line: 1, column: 1 },
    message: 'the file looks like ACL rules, not like configuration',
    hint: 'move it out of the configuration and run "muster acl policy create -name=NAME -rules=@FILE"',
  }
}

function isRules(text: string): boolean {
  try {
    return readRules(text).length > 0 && unknownRuleWords(text).length === 0
  } catch (error) {
    if (error instanceof MusterError) return false
    throw error
  }
}
