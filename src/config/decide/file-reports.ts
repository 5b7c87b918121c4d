import { grouped } from '../../lib/data/grouped.js'
import type { Contribution } from '../combine/contribution.js'
import type { Disk } from '../disk/disk.js'
import { subjectsOf } from '../file-subjects.js'
import type { LoadedFile } from '../loaded-file.js'
import { diagnosticIn, type ConfigContent } from '../read/content.js'
import { capped } from '../read/diagnostic-limit.js'
import { quote } from '../read/key-diagnostic.js'
import { maskDiagnostics } from '../read/mask-diagnostics.js'
import type { Diagnostic } from '../types.js'
import { isRejected, type Choice, type Choices, type ContributionOf } from './versions.js'

interface FileReportContext {
  readonly disk: Disk
  /** The HCL files whose stored content still runs in part. */
  readonly unsettled: ReadonlySet<string>
  readonly contributionOf: ContributionOf
}

const nothing: readonly Diagnostic[] = []

/**
 * Reports the outcome for each file, and collects all diagnostics, deduplicated and sorted by file and line.
 * @param others the diagnostics that no file has by itself
 */
export function reportFiles(
  choices: Choices,
  others: readonly Diagnostic[],
  context: FileReportContext,
): { readonly files: readonly LoadedFile[]; readonly diagnostics: readonly Diagnostic[] } {
  const { disk, unsettled } = context
  const byFile = grouped(others, ({ at }) => at?.file)
  const isAffected = ({ path }: LoadedFile): boolean => byFile.has(path) || unsettled.has(path)
  const affectsAny = byFile.size + unsettled.size > 0
  const cleanReports = choices.map(cleanReport).items
  const detailed: LoadedFile[] = []
  const files = choices.items.map((choice, i) => {
    const clean = cleanReports[i]
    if (clean !== undefined && !(affectsAny && isAffected(clean))) return clean
    const report = fileReport(choice, byFile.get(choice.file.path) ?? nothing, context)
    detailed.push(report)
    return report
  })
  const paths = new Set<string | undefined>(detailed.map(({ path }) => path))
  const outside = deduplicate(others.filter(({ at }) => !paths.has(at?.file)))
  const inFiles = detailed.flatMap(({ diagnostics }) => diagnostics)
  return { files, diagnostics: [...maskDiagnostics(outside, [], disk.process.secrets), ...inFiles] }
}

/** Returns the report of a file whose newest content runs and has no diagnostics of its own, otherwise undefined. */
function cleanReport({ file, chosen }: Choice): LoadedFile | undefined {
  const { path, format, hash, content } = file
  if (chosen?.content !== content) return undefined
  if (content.diagnostics.length + chosen.entries.diagnostics.length + content.namedFiles.length > 0) return undefined
  return {
    path,
    format,
    state: 'applied',
    hash,
    diagnostics: nothing,
    subjects: subjectsOf(content),
    ...counts(chosen),
  }
}

function fileReport(choice: Choice, others: readonly Diagnostic[], context: FileReportContext): LoadedFile {
  const { disk, unsettled, contributionOf } = context
  const { file, stored, candidate, chosen } = choice
  const { path, format, hash, content: newest } = file
  const own = [...newest.diagnostics, ...contributionOf(newest).entries.diagnostics, ...missingFiles(newest, disk)]
  const texts = [newest.text, (chosen ?? candidate).content.text]
  const diagnostics = maskDiagnostics(capped(path, deduplicate([...own, ...others])), texts, disk.process.secrets)
  const isInvalid =
    isRejected(choice)
    || (newest.blank && chosen?.content !== newest)
    || diagnostics.some(({ severity }) => severity === 'error')
  const versions = new Set([newest, chosen?.content, unsettled.has(path) ? stored : undefined])
  return {
    path,
    format,
    state: chosen === undefined ? 'refused' : isInvalid ? 'last-good' : 'applied',
    hash,
    diagnostics,
    subjects: [...versions].flatMap(content => (content === undefined ? [] : subjectsOf(content))),
    hasLostContent: chosen === undefined && stored !== undefined,
    ...counts(chosen),
  }
}

const missingFiles = (content: ConfigContent, { lookup }: Disk): readonly Diagnostic[] =>
  content.namedFiles
    .filter(({ file }) => lookup.kindOf(file) === 'nothing')
    .map(({ path, file }) =>
      diagnosticIn(content, {
        path,
        pointsAt: 'value',
        severity: 'warning',
        code: 'missing-file',
        message: `there is no file ${quote(file)}`,
        hint: 'paths are relative to the working directory of the agent',
      }),
    )

function counts(version: Contribution | undefined): Pick<LoadedFile, 'services' | 'checks'> {
  const { services = [], checks = [] } = version ?? {}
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
