import path from 'node:path'
import type { WrittenTemplate } from '../../generated/types.js'
import { checkedFile } from '../../model/consumers/templates.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { parseDuration } from '../../lib/time/duration.js'
import { platform } from '../../lib/platform/index.js'
import { quote } from '../read/key-diagnostic.js'
import type { EnvRules, TemplateDefinition, TemplateWait } from '../types.js'
import { ProblemCollector, type DeclarationProblem } from './problem.js'

/** consul-template accepts these keys in every `exec` block, but uses them only for a supervised child. */
const childKeys = ['enabled', 'reload_signal', 'kill_signal', 'kill_timeout', 'splay']

/** Applies the defaults to a template that passed the schema. Does not read its source. */
export function completeTemplate(written: WrittenTemplate): {
  readonly definition: TemplateDefinition | undefined
  readonly problems: readonly DeclarationProblem[]
} {
  const problems = new ProblemCollector()
  const { exec = {}, contents = '' } = written
  if (isNonEmpty(written.source) === (contents !== ''))
    problems.error([], 'bad-source', 'a template needs either "source" or "contents"', 'specify one of them')
  if (written.command !== undefined && exec.command !== undefined)
    problems.warning(['command'], 'ignored-key', '"command" is ignored, because "exec.command" is set', 'remove it')
  for (const key of childKeys.filter(one => one in exec))
    problems.warning(['exec', key], 'no-effect', `"${key}" has no effect on the command of a template`, 'remove it')
  const timeoutText = String(exec.timeout ?? written.command_timeout ?? '30s')
  const timeout = parseDuration(timeoutText) ?? -1
  if (timeout < 0) {
    const key = exec.timeout === undefined ? ['command_timeout'] : ['exec', 'timeout']
    const message = `the timeout must be a duration that is not negative, found ${quote(timeoutText)}`
    problems.error(key, 'bad-duration', message, 'write e.g. "30s"')
  }
  const definition: TemplateDefinition = {
    source: absolute(written.source),
    contents,
    destination: path.resolve(written.destination),
    createsDirectories: written.create_dest_dirs ?? true,
    mode: modeOf(written.perms, problems),
    user: String(written.user ?? ''),
    group: String(written.group ?? ''),
    backup: written.backup ?? false,
    check: checkOf(written.check),
    command: commandOf(exec.command ?? written.command),
    commandTimeout: timeout,
    commandEnv: envRulesOf(exec.env),
    wait: waitOf(written.wait, problems),
    token: written.token ?? '',
    leftDelimiter: written.left_delimiter ?? '',
    rightDelimiter: written.right_delimiter ?? '',
    errorOnMissingKey: written.error_on_missing_key ?? false,
    errorFatal: written.error_fatal,
    functionDenylist: listOf(written.function_denylist),
    sandboxPath: absolute(written.sandbox_path),
  }
  if (definition.source === definition.destination)
    problems.error(['destination'], 'bad-value', 'the destination would overwrite the source', 'choose another file')
  return { definition: problems.hasErrors ? undefined : definition, problems: problems.list }
}

const absolute = (file: string | undefined): string => (isNonEmpty(file) ? path.resolve(file) : '')

/** A string in place of a list is split at commas, as in consul-template. */
const listOf = (written: string | readonly string[] = []): readonly string[] =>
  typeof written === 'string' ? written.split(',').filter(isNonEmpty) : written

const envRulesOf = (written: NonNullable<WrittenTemplate['exec']>['env'] = {}): EnvRules => ({
  isPristine: written.pristine ?? false,
  allowlist: [written.allowlist, written.whitelist].flatMap(list => listOf(list)),
  denylist: [written.denylist, written.blacklist].flatMap(list => listOf(list)),
  custom: listOf(written.custom),
})

function modeOf(perms: WrittenTemplate['perms'], problems: ProblemCollector): number | undefined {
  if (perms === undefined || perms === '' || perms === 0) return undefined
  if (typeof perms === 'string' && /^0?[0-7]{3,4}$/.test(perms)) return parseInt(perms, 8)
  // HCL reads 0644 as octal. A larger number is most likely 644 without the zero.
  if (typeof perms === 'number' && perms > 0 && perms <= 0o777) return perms
  problems.error(
    ['perms'],
    'bad-value',
    `"perms" must be an octal mode, found ${quote(String(perms))}`,
    // An example such as 0644 could let others read the file.
    /^(?:0o)?[0-7]{3}$/.test(String(perms))
      ? `write "0${String(perms).slice(-3)}"`
      : 'write three or four octal digits in quotes, such as "0600"',
  )
  return undefined
}

type WrittenCommand = string | readonly string[] | undefined

/** As in consul-template, a list of one element is a shell command too. */
function commandOf(written: WrittenCommand = []): readonly string[] {
  const words = [written].flat()
  const script = words.join('').trim()
  return words.length > 1 ? words : script === '' ? [] : platform.processes.shell(script)
}

function checkOf(written: WrittenCommand = []): readonly string[] {
  const words = [written].flat()
  const namesFile = words.some(word => word.includes(checkedFile))
  if (words.length > 1) return namesFile ? words : [...words, checkedFile]
  const script = words.join('').trim()
  if (script === '') return []
  return platform.processes.shellWithPath(namesFile ? script : `${script} ${checkedFile}`, checkedFile)
}

/** Parses `MIN` or `MIN:MAX`. Returns undefined if it is invalid. */
export function parseWait(text: string): TemplateWait | undefined {
  const [first = '', second = '', third] = text.split(':').map(part => part.trim())
  const min = parseDuration(first)
  const max = second === '' ? 4 * (min ?? 0) : parseDuration(second)
  return min === undefined || max === undefined || third !== undefined || min < 0 || max < min
    ? undefined
    : { min, max }
}

function waitOf(written: WrittenTemplate['wait'], problems: ProblemCollector): TemplateWait | undefined {
  if (written === undefined) return undefined
  const text =
    typeof written === 'string' ? written : written.enabled === false ? '0' : `${written.min ?? 0}:${written.max ?? ''}`
  const wait = parseWait(text)
  if (wait === undefined)
    problems.error(
      ['wait'],
      'bad-duration',
      `"wait" must be a minimum and a larger maximum, found ${quote(text)}`,
      'write e.g. "2s:10s"',
    )
  return wait
}
