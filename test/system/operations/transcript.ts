import fs from 'node:fs'

/** The commands of a run, and what they have printed. */
export class Transcript {
  readonly commands: string[] = []
  /** Also has the time of each command, and its output. */
  readonly details: string[] = []
  /** The outputs that have not been searched for secrets yet. */
  readonly outputs: { readonly command: string; readonly text: string }[] = []

  add(line: string): void {
    this.commands.push(line)
    this.#addDetail(`${new Date().toISOString()} ${line}`)
  }

  addOutput(command: string, text: string): void {
    if (text === '') return
    this.outputs.push({ command, text })
    this.#addDetail(text.trimEnd().replaceAll(/^/gm, '    '))
  }

  #addDetail(text: string): void {
    this.details.push(text)
    if (process.env.OPERATIONS_LOG) fs.appendFileSync(process.env.OPERATIONS_LOG, `${text}\n`)
  }
}
