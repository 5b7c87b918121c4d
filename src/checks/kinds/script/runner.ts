import { basename } from 'node:path'
import { errorCode } from '../../../lib/errors.js'
import { runProcess } from '../../../lib/process/process.js'
import { scriptDefect } from '../../../lib/process/script-defect.js'
import type { PolledKind } from '../../types.js'
import { critical, timeoutText } from '../../results.js'

/** Runs a command: exit code 0 is passing, 1 warning, anything else critical. */
export const script: PolledKind<'script'> = {
  type: 'script',
  async run(options, { signal, outputMaxSize, secrets }) {
    const program = options.args[0] ?? ''
    const limits = { signal, outputMaxSize, secrets, timeout: options.timeout, usesPipes: true }
    const { outcome, output } = await runProcess(options.args, limits)
    switch (outcome.type) {
      case 'exit': {
        const text = output.markedText()
        if (outcome.code === 0 || outcome.code === 1)
          return { status: outcome.code === 0 ? 'passing' : 'warning', output: text }
        // After `#!/usr/bin/env bash` and a carriage return, env starts, and fails to find "bash\r".
        const defect = await scriptDefect(program)
        return critical(defect === undefined ? text : `"${program}" failed: ${defect}\n\n${text}`)
      }
      case 'signal':
        return critical(output.total > 0 ? output.markedText() : `ended by signal ${outcome.signal}`)
      case 'no-start':
        return critical(cannotStart(program, outcome.error))
      case 'timeout': {
        const first = `Timed out (${timeoutText(options)}) running check`
        const text = output.markedText({ hasEnded: false })
        return critical(text === '' ? first : `${first}\n\n${text}`)
      }
      case 'aborted':
        return critical('stopped')
    }
  },
}

function cannotStart(program: string, error: Error): string {
  switch (errorCode(error)) {
    case 'ENOENT':
      return `cannot start "${program}": ${basename(program) !== program ? 'no such file' : 'executable file not found in $PATH'}`
    case 'EACCES':
      return `cannot start "${program}": permission denied`
    default:
      return `cannot start "${program}": ${error.message}`
  }
}
