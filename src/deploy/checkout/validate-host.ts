// Rejects what the files of a host alone show to be wrong. What depends on its machine is left to the first stage.
import path from 'node:path'
import {
  loadOnce,
  maskExpanded,
  validateLoad,
  type ConfigContent,
  type ConfigLoadOptions,
  type Diagnostic,
  type Origin,
  type Validation,
} from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import { entriesOf } from '../layout/host-files.js'
import { matchesHost } from '../layout/layout.js'
import { scriptErrors } from './script-errors.js'
import type { Unpacked } from './unpacked.js'

/** These are about a named file, as it is where the command runs. */
const aboutNamedFile = ['missing-file', 'unreadable', 'bad-certificate']
/** No agent reads such a file, but its author may have meant it as configuration. */
const resemblesConfig = /\.(?:ya?ml|jsn|json\w*|hcl)\b/i

/** These warnings stop no deployment. Any other warning does. */
export const isAdvice = ({ code }: Diagnostic): boolean => code === 'skipped-file' || code === 'fleet-layout'

export interface HostValidation extends Validation {
  /** Where a file sets `node_name`. Undefined also if it may be a reference, which differs between machines. */
  readonly nodeNameAt: Origin | undefined
}

/** The positions are those in the temporary directory. */
export async function validateHost(unpacked: Unpacked, options: ConfigLoadOptions): Promise<HostValidation> {
  const load = loadOnce(unpacked.side.paths, options)
  const validation = validateLoad(load)
  const missing = load.contents.flatMap(content => missingFiles(content, unpacked))
  const diagnostics = [
    ...missing,
    ...validation.diagnostics
      .filter(one => applies(one, unpacked) && !missing.some(({ at }) => sameData(at, one.at)))
      .map(withOwnHint),
    ...load.contents.flatMap(content => scriptErrors(content, unpacked)),
    ...(await templateErrors(validation, unpacked)),
  ]
  const nodeNameAt = load.expandsEnv ? undefined : load.settingOrigin('node_name')
  return { ...validation, nodeNameAt, diagnostics: maskExpanded(diagnostics, load.secrets) }
}

const missingFiles = (content: ConfigContent, unpacked: Unpacked): readonly Diagnostic[] =>
  content.namedFiles
    .filter(
      ({ file }) =>
        file.startsWith(`${unpacked.location.localTarget}/`) && !unpacked.fileAt(path.posix.normalize(file)),
    )
    .map(({ path: key, file }) => ({
      severity: 'error',
      code: 'missing-file',
      at: content.locate(key),
      message: `${file} is not among the files that this host gets`,
      hint: 'commit it, or correct the path',
    }))

/** The agent's hints name its flags, which a deployment cannot change. */
const withOwnHint = (diagnostic: Diagnostic): Diagnostic =>
  diagnostic.code === 'skipped-file'
    ? {
        ...diagnostic,
        hint: 'agents load only the .json, .json5 and .hcl files directly in common, a role or hosts/NAME',
      }
    : diagnostic

function applies({ code, message, at }: Diagnostic, unpacked: Unpacked): boolean {
  if (code === 'empty-directory') return false
  if (aboutNamedFile.includes(code)) return message.includes(unpacked.location.root)
  if (code !== 'skipped-file' || at === undefined) return true
  if (unpacked.fileAt(at.file) !== undefined) return resemblesConfig.test(path.basename(at.file))
  // A subdirectory with HCL files alone is most likely for `muster template`.
  const directory = `${path.relative(unpacked.location.root, at.file).replaceAll(path.sep, '/')}/`
  return entriesOf(unpacked.files, unpacked.location.name).some(
    ([one]) => one.startsWith(directory) && one.endsWith('.json5'),
  )
}

async function templateErrors({ templates }: Validation, unpacked: Unpacked): Promise<readonly Diagnostic[]> {
  const { root, name } = unpacked.location
  const declared = templates.filter(({ definition: { source } }) => source === '' || unpacked.fileAt(source))
  const named = new Set(declared.map(({ definition }) => unpacked.fileAt(definition.source)))
  const others = entriesOf(unpacked.files, name).filter(([one, file]) => one.endsWith('.ctmpl') && !named.has(file))
  if (declared.length + others.length === 0) return []
  const { syntaxDiagnostics, templateDiagnostics } = await import('../../consumers/template/index.js')
  return [
    ...declared.flatMap(templateDiagnostics),
    ...others.flatMap(([one, file]) => syntaxDiagnostics(`${root}/${one}`, file.content)),
  ]
}

/** An agent with another name would no longer be this host, and would stop loading its directory. */
export function nodeNameErrors({ nodeNameAt: at, settings }: HostValidation, host: string): readonly Diagnostic[] {
  if (at === undefined || settings === undefined || matchesHost(host, settings.nodeName)) return []
  const message = `"node_name" must be the name of the host, found ${JSON.stringify(settings.nodeName)}`
  return [{ severity: 'error', code: 'bad-value', at, message, hint: 'set it in /etc/muster on the machine instead' }]
}
