// The files of one host in a temporary directory, and the way back from there to the fleet's own paths.
import path from 'node:path'
import type { Diagnostic, Origin, Side } from '../../config/index.js'
import { tryReadForDisplay } from '../../lib/fs/try-read-file.js'
import type { SourceFile } from '../layout/file-source.js'
import { entriesOf, fileAt, type HostFiles } from '../layout/host-files.js'

export interface Location {
  /** Has `common` and `hosts/NAME`. It is absolute, and has slashes. */
  readonly root: string
  /** The NAME there, which may be that of another host with the same files. */
  readonly name: string
  /** What stands for the target in the config files. */
  readonly localTarget: string
  readonly target: string
}

export class Unpacked {
  readonly location: Location
  readonly files: HostFiles

  constructor(location: Location, files: HostFiles) {
    this.location = location
    this.files = files
  }

  get side(): Side {
    const { root, name } = this.location
    return { root, checkout: root, paths: [path.join(root, 'common'), path.join(root, 'hosts', name)] }
  }

  /** @param file absolute, or relative to the root */
  fileAt(file: string): SourceFile | undefined {
    return fileAt(this.files, this.location.name, this.#relative(file))
  }

  /** Returns the path in the fleet for a path or a `PATH:LINE` here, which may be relative to the root. */
  sourceOf(position: string): string {
    const line = /(?::\d+)*$/.exec(position)?.[0] ?? ''
    const file = position.slice(0, position.length - line.length)
    return (this.fileAt(file)?.source ?? this.#directoryOf(this.#relative(file))) + line
  }

  /** Restores the paths in a value of a config file. */
  asWritten(text: string): string {
    const { localTarget, target } = this.location
    return text.replaceAll(localTarget, () => target)
  }

  /** Returns the diagnostic as it applies to the fleet's files. */
  restore(diagnostic: Diagnostic): Diagnostic {
    const { at, other, message, hint } = diagnostic
    return {
      ...diagnostic,
      message: this.#withSources(message),
      ...(hint !== undefined && { hint: this.#withSources(hint) }),
      ...(at && { at: this.#restoreOrigin(at) }),
      ...(other && { other: this.#restoreOrigin(other) }),
    }
  }

  #restoreOrigin(at: Origin): Origin {
    const line = tryReadForDisplay(at.file)?.split(/\r\n|[\n\r]/)[at.line - 1]
    const column = line === undefined ? at.column : this.asWritten(line.slice(0, at.column - 1)).length + 1
    return { file: this.sourceOf(at.file), line: at.line, column }
  }

  /** A path that names no file of the fleet gets its form on the machine. */
  #withSources(text: string): string {
    const [first = '', ...parts] = text.split(`${this.location.root}/`)
    const restored = parts.map(part => {
      const file = /^[^\s"':,]*/.exec(part)?.[0] ?? ''
      const source = this.fileAt(file)?.source
      return source === undefined ? `${this.location.target}/${part}` : source + part.slice(file.length)
    })
    return this.asWritten(first + restored.join(''))
  }

  #relative(file: string): string {
    const normal = file.replaceAll(path.sep, '/')
    const prefix = `${this.location.root}/`
    return normal.startsWith(prefix) ? normal.slice(prefix.length) : normal
  }

  /** Finds a directory by one of the files below it. */
  #directoryOf(directory: string): string {
    const inside = entriesOf(this.files, this.location.name).find(([one]) => one.startsWith(`${directory}/`))
    return inside === undefined ? directory : inside[1].source.slice(0, directory.length - inside[0].length)
  }
}
