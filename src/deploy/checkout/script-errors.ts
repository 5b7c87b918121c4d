// Finds the scripts below the target that a configuration starts, and that cannot run.
import path from 'node:path'
import { formValues, type ConfigContent, type Diagnostic } from '../../config/index.js'
import type { SourceFile } from '../layout/file-source.js'
import type { Unpacked } from './unpacked.js'

const shell = /^(?:ba|da|k|z)?sh$/
const interpreter = /^(?:python[\d.]*|perl|ruby|node|php)$/

interface Script {
  readonly file: string
  /** `kernel` needs the executable bit. Only an `interpreter` copes with CR. */
  readonly runner: 'kernel' | 'shell' | 'interpreter'
}

export function scriptErrors(content: ConfigContent, unpacked: Unpacked): readonly Diagnostic[] {
  const { localTarget } = unpacked.location
  if (!content.text.includes(localTarget)) return []
  return formValues(content.written).flatMap(({ form, path: key, value, parent }): Diagnostic | [] => {
    if ((form !== 'args' && form !== 'command') || parent.docker_container_id !== undefined) return []
    const words = [value].flat().filter(word => typeof word === 'string')
    const [line = ''] = words
    const { file, runner } = scriptOf(form === 'command' && words.length === 1 ? firstCommand(line) : words)
    if (!file.startsWith(`${localTarget}/`) || /[$*?`{]/.test(file)) return []
    const defect = defectOf(unpacked.fileAt(path.posix.normalize(file)), runner)
    return defect === undefined
      ? []
      : {
          severity: 'error',
          code: 'bad-script',
          at: content.locate(key),
          message: `the script ${file} ${defect[0]}`,
          hint: defect[1],
        }
  })
}

function scriptOf([program = '', ...args]: readonly string[]): Script {
  const name = path.posix.basename(program)
  const [first = '', second = ''] = args
  if (interpreter.test(name)) return { file: first, runner: 'interpreter' }
  if (!shell.test(name)) return { file: program, runner: 'kernel' }
  if (/^-\w*c$/.test(first)) return scriptOf(firstCommand(second))
  return { file: /^-[eux]+$/.test(first) ? second : first, runner: 'shell' }
}

/** A later command of a line may never run, as after `test -x`. */
const firstCommand = (line: string): readonly string[] =>
  (/^[^;&|<>\n]*/.exec(line)?.[0].match(/(?:"[^"]*"|'[^']*'|\\.|\S)+/g) ?? []).map(word =>
    word.replaceAll(/\\(.)|["']/g, '$1'),
  )

function defectOf(file: SourceFile | undefined, runner: Script['runner']): readonly [string, string] | undefined {
  if (file === undefined) return ['is not among the files that this host gets', 'commit it, or correct the path']
  if (runner === 'kernel' && !file.isProgram)
    return ['is not executable', 'run "chmod +x" and "git add --chmod=+x" on it']
  // A zero byte marks a binary program.
  if (runner !== 'interpreter' && /^[^\0\n\r]*\r/.test(file.content.toString('latin1', 0, 4096)))
    return ['has a carriage return in its first line', 'save it with LF line ends']
  return undefined
}
