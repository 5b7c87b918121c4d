import { hasJoinSecret } from '../../model/acl/join-string.js'
import { withoutReferences } from './expand.js'
import { rulesByForm, socket, type FormRule } from './form-rules.js'
import { invalidLocality } from './locality.js'
import type { KeyDiagnostic } from './key-diagnostic.js'
import { dotted, valueAt, type Path } from './keys.js'
import { unusableValue } from './unusable-value.js'
import { formValues, type FormValue } from './value-forms.js'

/** Longer values are skipped, which bounds the time that the patterns take. */
const maxLength = 1024

/**
 * Reports the paths, prefixes and addresses of a normalized config that will not do what their author meant, and
 * rejects a join token in their place. Only the text of a value counts, so the result is the same on every machine.
 * @param unexpanded the same config before its references were expanded, if they were
 */
export function formDiagnostics(config: object, unexpanded?: object): readonly KeyDiagnostic[] {
  return formValues(config).flatMap(found =>
    found.form === 'locality' ? localityDiagnostics(found) : textDiagnostics(found, unexpanded),
  )
}

function localityDiagnostics({ path, value }: FormValue): readonly KeyDiagnostic[] {
  const problem = invalidLocality(value)
  return problem === undefined ? [] : [{ path, pointsAt: 'value', severity: 'error', ...problem }]
}

function textDiagnostics(found: FormValue, unexpanded: object | undefined): readonly KeyDiagnostic[] {
  return partsOf(found).flatMap(({ path, text, rules = rulesByForm[found.form] }) => {
    if (hasJoinSecret(text)) return [misplacedJoinToken(path)]
    if (text.length > maxLength) return []
    const matching = rules.filter(({ pattern, isVariable }) => {
      if (!pattern.test(text)) return false
      const written = isVariable ? valueAt(unexpanded, path) : undefined
      return typeof written !== 'string' || pattern.test(withoutReferences(written))
    })
    const final = matching.find(({ isFinal }) => isFinal)
    const isError = failsSilently(found)
    return (final === undefined ? matching : [final]).map(({ problem, hint }): KeyDiagnostic => ({
      path,
      pointsAt: 'value',
      severity: isError ? 'error' : 'warning',
      code: isError ? unusableValue : 'suspicious-value',
      message: `"${dotted(path)}" ${problem}`,
      hint,
    }))
  })
}

/** Whether a wrong value would match nothing, or have files written elsewhere, while the feature seems to work. */
const failsSilently = ({ form, path }: FormValue): boolean =>
  ['endpointPrefix', 'keyPrefix', 'watchedPrefix'].includes(form)
  || path[0] === 'snapshots'
  || (path[0] === 'templates' && path.at(-1) === 'destination')

/** The agent would show such a value, also to callers without a token. */
const misplacedJoinToken = (path: Path): KeyDiagnostic => ({
  path,
  pointsAt: 'value',
  severity: 'error',
  code: 'misplaced-join-token',
  message: `"${dotted(path)}" is a join token, where a path or an address belongs`,
  hint: 'write the token to a file that only root and the agent can read, and set "join_token_file" to the path of that file',
})

interface Part {
  readonly path: Path
  readonly text: string
  /** Replaces the rules of the form. */
  readonly rules?: readonly FormRule[]
}

/** Returns the parts of a value that are used as they are written. What a shell reads is left out. */
function partsOf({ form, path, value, parent }: FormValue): readonly Part[] {
  if (Array.isArray(value)) {
    const [program] = value as readonly unknown[]
    const inContainerShell = Boolean(parent.docker_container_id) && Boolean(parent.shell)
    const hasNoShell = form === 'args' ? !inContainerShell : form === 'command' && value.length > 1
    return hasNoShell && typeof program === 'string' ? [{ path: [...path, 0], text: program }] : []
  }
  if (typeof value !== 'string' || form === 'command') return []
  // The `args` of a check must be a list, which the schema reports.
  if (form === 'args' && path[0] !== 'watches') return []
  // A folder is a key without a value.
  if (form === 'declaredKey' && parent.value === '') return [{ path, text: value.replace(/\/$/, '') }]
  const all = (pattern: RegExp): Part[] => Array.from(value.matchAll(pattern), ([, text = '']) => ({ path, text }))
  if (form === 'join') return all(/^\s*exec\s*=\s*(\S+)/g)
  // A listener's path may contain an address template.
  if (form === 'listener') return all(/unix:\/\/(\S+)/g).filter(({ text }) => !text.includes('{{'))
  if (form === 'dockerHost' && value.startsWith('unix://'))
    return [{ path, text: value.slice('unix://'.length), rules: socket }]
  return [{ path, text: value.trim() }]
}
