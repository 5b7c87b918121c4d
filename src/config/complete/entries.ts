import type { WrittenConfig, WrittenTemplate } from '../../generated/types.js'
import { applyDisplayLimit, omittedSummary } from '../read/diagnostic-limit.js'
import { diagnosticIn, type ConfigContent } from '../read/content.js'
import {
  completeCheck,
  completeService,
  type DeclarationProblem,
  type WrittenCheck,
  type WrittenService,
} from './index.js'
import type { KeyDiagnostic } from '../read/key-diagnostic.js'
import { withoutEffect } from '../read/key-notes.js'
import { partOf, type Path } from '../read/keys.js'
import { listedEntries } from '../read/listed-entries.js'
import type {
  DeclaredCheck,
  DeclaredObject,
  DeclaredService,
  DeclaredTemplate,
  DeclaredWatch,
  Diagnostic,
} from '../types.js'
import { completeTemplate } from './complete-template.js'
import { completeObject } from './objects/complete-object.js'
import { validateWatch } from './validate-watch.js'

/** The default of `check_output_max_size`. */
export const defaultOutputSize = 4096

export interface EntryLimits {
  readonly checkOutputMaxSize: number
}

/** The complete definitions in one file, and the diagnostics for that file alone. */
export interface FileEntries {
  readonly ok: boolean
  readonly services: readonly { readonly declared: DeclaredService; readonly path: Path }[]
  readonly checks: readonly { readonly declared: DeclaredCheck; readonly path: Path }[]
  readonly watches: readonly DeclaredWatch[]
  readonly templates: readonly { readonly declared: DeclaredTemplate; readonly path: Path }[]
  readonly objects: readonly { readonly declared: DeclaredObject; readonly path: Path }[]
  readonly diagnostics: readonly Diagnostic[]
}

/**
 * Completes the declarations of a file. Entries that failed schema validation are skipped, since they are already
 * reported. The rest are still validated, so that one pass finds every problem.
 */
export function entriesOf(content: ConfigContent, limits: EntryLimits): FileEntries {
  const { written, origins } = content
  const findings: KeyDiagnostic[] = []
  const services: FileEntries['services'][number][] = []
  const checks: FileEntries['checks'][number][] = []
  const watches: DeclaredWatch[] = []
  const templates: FileEntries['templates'][number][] = []
  const objects: FileEntries['objects'][number][] = []
  listedEntries(written).forEach(({ kind, path, item }, i) => {
    const origin = origins[i] ?? content.locate(path)
    if (content.invalidParts.has(partOf(path))) return
    if (kind === 'watch') {
      for (const finding of validateWatch(item as NonNullable<WrittenConfig['watches']>[number], path))
        findings.push(finding)
      watches.push({ written: item as Readonly<Record<string, unknown>>, origin })
    } else if (kind === 'template') {
      const { definition, problems } = completeTemplate(item as WrittenTemplate)
      for (const problem of problems) findings.push(fromProblem(problem, path))
      if (definition?.errorFatal === true)
        findings.push(withoutEffect([...path, 'error_fatal'], 'a template never stops the agent'))
      if (definition !== undefined) templates.push({ declared: { definition, origin }, path })
    } else if (kind === 'service') {
      const { definition, problems } = completeService(item as WrittenService, limits)
      for (const problem of problems) findings.push(fromProblem(problem, path))
      if (definition !== undefined) services.push({ declared: { definition, origin }, path })
    } else if (kind === 'check') {
      const { definition, problems } = completeCheck(item as WrittenCheck, limits)
      for (const problem of problems) findings.push(fromProblem(problem, path))
      if (definition !== undefined) checks.push({ declared: { definition, origin }, path })
    } else {
      const { definition, problems } = completeObject(kind, item, content.file, limits)
      for (const problem of problems) findings.push(fromProblem(problem, path))
      if (definition !== undefined) objects.push({ declared: { definition, origin }, path })
    }
  })
  const { shown, hidden } = applyDisplayLimit(findings)
  const diagnostics = [...shown.map(finding => diagnosticIn(content, finding)), ...omittedSummary(content.file, hidden)]
  return {
    ok: !findings.some(finding => finding.severity === 'error'),
    services,
    checks,
    watches,
    templates,
    objects,
    diagnostics,
  }
}

const fromProblem = ({ path, severity, code, message, hint }: DeclarationProblem, parentPath: Path): KeyDiagnostic => ({
  path: [...parentPath, ...path],
  pointsAt: 'value',
  severity,
  code,
  message,
  ...(hint === undefined ? {} : { hint }),
})
