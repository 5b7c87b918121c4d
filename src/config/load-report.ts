import { grouped } from '../lib/data/grouped.js'
import type { SecretValues } from '../lib/text/secret-values.js'
import { subjectsOf, type FileSubject } from './file-subjects.js'
import { capped } from './read/diagnostic-limit.js'
import { diagnosticIn, type ConfigContent } from './read/content.js'
import type { EntryLimits } from './complete/entries.js'
import { quote } from './read/key-diagnostic.js'
import { maskDiagnostics } from './read/mask-diagnostics.js'
import type { Environment } from './resolve/index.js'
import { isSetupFile } from './fallback/setup-files.js'
import type { VersionChoice } from './fallback/version-choice.js'
import type { LoadedFile } from './loaded-file.js'
import type { Diagnostic } from './types.js'

interface ReportContext extends Pick<Environment, 'kindOf'> {
  readonly secrets: SecretValues
  /** The HCL files whose persisted content still runs in part. */
  readonly unsettled: ReadonlySet<string>
}

/**
 * Reports the outcome for each file and collects all diagnostics, deduplicated and sorted by file and line. Caches the
 * results in the choices.
 */
export function reportFiles(
  choices: readonly VersionChoice[],
  limits: EntryLimits,
  others: readonly Diagnostic[],
  context: ReportContext,
): { reports: readonly LoadedFile[]; diagnostics: readonly Diagnostic[] } {
  const byFile = grouped(others, diagnostic => diagnostic.at?.file)
  const reportedPaths = new Set<string | undefined>()
  const inFiles: Diagnostic[] = []
  const reports = choices.map(choice => {
    const { file, cached } = choice
    const { path } = file
    const fileDiagnostics = byFile.get(path)
    if (fileDiagnostics !== undefined) reportedPaths.add(path)
    else if (cached !== undefined && !context.unsettled.has(path)) return cached.report
    const report = fileReport(choice, limits, fileDiagnostics ?? nothing, context)
    if (isCacheable(choice, report)) choice.cached = { contribution: file.contribution(file.newest, limits), report }
    for (const diagnostic of report.diagnostics) inFiles.push(diagnostic)
    const stored = context.unsettled.has(path) ? file.stored : undefined
    return stored === undefined ? report : { ...report, subjects: [...report.subjects, ...subjectsOf(stored)] }
  })
  const rest = others.filter(diagnostic => !reportedPaths.has(diagnostic.at?.file))
  return { reports, diagnostics: [...maskDiagnostics(deduplicate(rest), [], context.secrets), ...inFiles] }
}

/**
 * Whether a file affects later loads only through its declarations. Its newest content runs and is persisted, and it
 * has no diagnostics, no settings and no references to other files.
 */
const isCacheable = ({ file, content }: VersionChoice, { diagnostics }: LoadedFile): boolean =>
  content === file.newest
  && !content.blank
  && content.settings === undefined
  && content.referenced === undefined
  && diagnostics.length + content.namedFiles.length === 0
  && file.isStored(content.text)
  && !isSetupFile(file.path)

const nothing: readonly Diagnostic[] = []

function fileReport(
  choice: VersionChoice,
  limits: EntryLimits,
  others: readonly Diagnostic[],
  { kindOf, secrets }: ReportContext,
): LoadedFile {
  const { file, content } = choice
  const { candidate, newest, path, format, hash } = file
  const { entries } = file.contribution(newest, limits)
  const isClean =
    newest.diagnostics.length + entries.diagnostics.length + newest.namedFiles.length + others.length === 0
  if (isClean && content === candidate) return cleanReport(choice, limits)
  const missing = newest.namedFiles
    .filter(named => kindOf(named.file) === 'nothing')
    .map(({ path: key, file: named }) =>
      diagnosticIn(newest, {
        path: key,
        pointsAt: 'value',
        severity: 'warning',
        code: 'missing-file',
        message: `there is no file ${quote(named)}`,
        hint: 'paths are relative to the working directory of the agent',
      }),
    )
  const found = capped(path, deduplicate([...newest.diagnostics, ...entries.diagnostics, ...missing, ...others]))
  const diagnostics = maskDiagnostics(found, [newest.text, (content ?? candidate).text], secrets)
  const isInvalid =
    content !== candidate
    || (newest.blank && content !== newest)
    || diagnostics.some(({ severity }) => severity === 'error')
  return {
    path,
    format,
    hash,
    diagnostics,
    subjects: subjectsIn(newest, content),
    hasLostContent: content === undefined && file.fallback !== undefined,
    state: content === undefined ? 'refused' : isInvalid ? 'last-good' : 'applied',
    ...counts(choice, limits),
  }
}

const cleanReport = (choice: VersionChoice, limits: EntryLimits): LoadedFile => ({
  path: choice.file.path,
  format: choice.file.format,
  state: 'applied',
  hash: choice.file.hash,
  diagnostics: nothing,
  subjects: subjectsIn(choice.file.newest, choice.content),
  ...counts(choice, limits),
})

const subjectsIn = (newest: ConfigContent, running: ConfigContent | undefined): readonly FileSubject[] =>
  running === undefined || running === newest ? subjectsOf(newest) : [...subjectsOf(newest), ...subjectsOf(running)]

function counts({ file, content }: VersionChoice, limits: EntryLimits): { services: number; checks: number } {
  if (content === undefined) return { services: 0, checks: 0 }
  const { services, checks } = file.contribution(content, limits)
  return {
    services: services.length,
    checks: services.reduce((total, service) => total + service.checks.length, checks.length),
  }
}

/** Validating both the running and the newest content can produce the same diagnostic twice. */
function deduplicate(diagnostics: readonly Diagnostic[]): Diagnostic[] {
  const seen = new Set<string>()
  return diagnostics.filter(({ code, at, message }) => {
    const identity = `${code}\0${at?.file ?? ''}\0${at?.line ?? 0}\0${at?.column ?? 0}\0${message}`
    if (seen.has(identity)) return false
    seen.add(identity)
    return true
  })
}
