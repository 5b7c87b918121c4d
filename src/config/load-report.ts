import { grouped } from '../lib/data/grouped.js'
import type { SecretValues } from '../lib/text/secret-values.js'
import { subjectsOf, type FileSubject } from './file-subjects.js'
import { capped } from './read/diagnostic-limit.js'
import { diagnosticIn, type ConfigContent } from './read/content.js'
import type { EntryLimits } from './complete/entries.js'
import { quote } from './read/key-diagnostic.js'
import { maskDiagnostics } from './read/mask-diagnostics.js'
import type { ConfigFormat } from './read/syntax/index.js'
import type { Environment } from './resolve/index.js'
import type { VersionChoice } from './fallback/choose-versions.js'
import type { TrackedFile } from './fallback/tracked-file.js'
import type { Diagnostic } from './types.js'

export interface LoadedFile {
  readonly path: string
  readonly format: ConfigFormat
  /**
   * `applied`: the current content is running. `last-good`: it is invalid, and its previous content keeps running.
   * `refused`: it is invalid, and none of it is running.
   */
  readonly state: 'applied' | 'last-good' | 'refused'
  /** It is refused although a version of it has run before, which is no longer valid either. */
  readonly hasLostContent?: boolean
  /** Number of services and checks from this file, including checks inside services. */
  readonly services: number
  readonly checks: number
  /** Hex SHA-256 of the newest bytes; '' if they could not be read. */
  readonly hash: string
  readonly diagnostics: readonly Diagnostic[]
  /** What its newest and its running content describe. */
  readonly subjects: readonly FileSubject[]
}

interface ReportContext extends Pick<Environment, 'kindOf'> {
  readonly secrets: SecretValues
  /** The HCL files whose persisted content still runs in part. */
  readonly unsettled: ReadonlySet<string>
}

/** Reports the outcome for each file and collects all diagnostics, deduplicated and sorted by file and line. */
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
    const { path } = choice.file
    const fileDiagnostics = byFile.get(path)
    if (fileDiagnostics !== undefined) reportedPaths.add(path)
    const report = fileReport(choice, limits, fileDiagnostics ?? nothing, context)
    for (const diagnostic of report.diagnostics) inFiles.push(diagnostic)
    const stored = context.unsettled.has(path) ? choice.file.stored : undefined
    return stored === undefined ? report : { ...report, subjects: [...report.subjects, ...subjectsOf(stored)] }
  })
  const rest = others.filter(diagnostic => !reportedPaths.has(diagnostic.at?.file))
  return { reports, diagnostics: [...maskDiagnostics(deduplicate(rest), [], context.secrets), ...inFiles] }
}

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
  if (isClean && content === candidate) return cleanReport(file, candidate, limits)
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

/** Caches the reports of files without diagnostics, which is nearly all of them, per content. */
const cleanReports = new WeakMap<TrackedFile, { readonly content: ConfigContent; readonly report: LoadedFile }>()

function cleanReport(file: TrackedFile, content: ConfigContent, limits: EntryLimits): LoadedFile {
  const known = cleanReports.get(file)
  if (known?.content === content && known.report.hash === file.hash) return known.report
  const report: LoadedFile = {
    path: file.path,
    format: file.format,
    state: 'applied',
    hash: file.hash,
    diagnostics: nothing,
    subjects: subjectsIn(file.newest, content),
    ...counts({ file, content }, limits),
  }
  cleanReports.set(file, { content, report })
  return report
}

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
