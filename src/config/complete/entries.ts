import type { WrittenConfig, WrittenTemplate } from '../../generated/types.js'
import { applyDisplayLimit, omittedSummary } from '../read/diagnostic-limit.js'
import { diagnosticIn, type ConfigContent } from '../read/content.js'
import { completeCheck, completeService, type WrittenCheck, type WrittenService } from './index.js'
import type { KeyDiagnostic } from '../read/key-diagnostic.js'
import { withoutEffect } from '../read/key-notes.js'
import { partOf, type Path } from '../read/keys.js'
import { listedEntries } from '../read/listed-entries.js'
import type {
  DeclaredWatch,
  Diagnostic,
  Declaration,
  ObjectDefinition,
  ServiceDefinition,
  TemplateDefinition,
} from '../types.js'
import { completeTemplate } from './complete-template.js'
import { completeObject } from './objects/complete-object.js'
import { validateWatch } from './validate-watch.js'
import type { CheckDefinition } from '../../checks/schema/index.js'
import type { Completed } from './complete-definition.js'
import type { DefinitionLimits } from './problem.js'

/** The default of `check_output_max_size`. */
export const defaultOutputSize = 4096

type FileEntry<Definition> = { readonly declared: Declaration<Definition>; readonly path: Path }

/** The complete definitions in one file, and the diagnostics for that file alone. */
export interface FileEntries {
  readonly ok: boolean
  readonly services: readonly FileEntry<ServiceDefinition>[]
  readonly checks: readonly FileEntry<CheckDefinition>[]
  readonly watches: readonly DeclaredWatch[]
  readonly templates: readonly FileEntry<TemplateDefinition>[]
  readonly objects: readonly FileEntry<ObjectDefinition>[]
  readonly diagnostics: readonly Diagnostic[]
}

/**
 * Completes the declarations of a file. Entries that failed schema validation are skipped, since they are already
 * reported. The rest are still validated, so that one pass finds every problem.
 */
export function entriesOf(content: ConfigContent, limits: DefinitionLimits): FileEntries {
  const { written, origins } = content
  const findings: KeyDiagnostic[] = []
  const services: FileEntry<ServiceDefinition>[] = []
  const checks: FileEntry<CheckDefinition>[] = []
  const watches: DeclaredWatch[] = []
  const templates: FileEntry<TemplateDefinition>[] = []
  const objects: FileEntry<ObjectDefinition>[] = []
  listedEntries(written).forEach(({ kind, path, item }, i) => {
    const origin = origins[i] ?? content.locate(path)
    if (content.invalidParts.has(partOf(path))) return
    const add = <Definition>(list: FileEntry<Definition>[], { definition, problems }: Completed<Definition>): void => {
      for (const problem of problems) findings.push({ ...problem, path: [...path, ...problem.path], pointsAt: 'value' })
      if (definition !== undefined) list.push({ declared: { definition, origin }, path })
    }
    if (kind === 'watch') {
      for (const finding of validateWatch(item as NonNullable<WrittenConfig['watches']>[number], path))
        findings.push(finding)
      watches.push({ written: item as Readonly<Record<string, unknown>>, origin })
    } else if (kind === 'template') {
      const template = completeTemplate(item as WrittenTemplate)
      add(templates, template)
      if (template.definition?.errorFatal === true)
        findings.push(withoutEffect([...path, 'error_fatal'], 'a template never stops the agent'))
    } else if (kind === 'service') add(services, completeService(item as WrittenService, limits))
    else if (kind === 'check') add(checks, completeCheck(item as WrittenCheck, limits))
    else add(objects, completeObject(kind, item, content.file, limits))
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
