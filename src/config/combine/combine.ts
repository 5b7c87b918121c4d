import { omittedSummary, maxShown } from '../read/diagnostic-limit.js'
import type { Claim, Contribution } from './contribution.js'
import { quote } from '../read/key-diagnostic.js'
import { diagnosticIn } from '../read/content.js'
import type { Settings } from '../settings.js'
import { objectError } from './object-rules.js'
import type {
  DeclaredCheck,
  DeclaredEntries,
  DeclaredObject,
  DeclaredService,
  DeclaredTemplate,
  DeclaredWatch,
  Diagnostic,
} from '../types.js'

/** The declarations whose IDs must be unique. */
export type ClaimKind = 'service' | 'check' | 'template' | 'object'

/** External context for validating declarations. */
export interface CombineRules {
  readonly scriptsAllowed: boolean
  /** Undefined while the files have no valid settings. */
  readonly settings?: Settings | undefined
  /**
   * Only some of the files are given. Unknown services and disabled scripts are then warnings, since other files may
   * resolve them.
   */
  readonly partial?: boolean
  /** Returns which of two files declared an ID first, if known. */
  readonly owner: (kind: ClaimKind, id: string, files: readonly [string, string]) => string | undefined
}

/** A problem that appears only when a file is combined with the others. */
export interface CombineProblem {
  readonly contribution: Contribution
  readonly kind: 'duplicate' | 'changed-id' | 'scripts' | 'settings'
  readonly diagnostic: Diagnostic
}

/** All declarations, by ID. */
export interface Combined {
  readonly declared: DeclaredEntries
  readonly problems: readonly CombineProblem[]
  /** The file that declares each check, including checks inside services. */
  readonly checkFiles: ReadonlyMap<string, string>
  /** False if there is no alias check, and therefore no cycle to search for. */
  readonly mayHaveAliases: boolean
}

/**
 * Combines the declarations of all files. For a duplicate ID only the owner's entry is used. Disallowed scripts
 * are reported but left for the caller to handle.
 */
export function combine(contributions: readonly Contribution[], rules: CombineRules): Combined {
  const combiner = new Combiner(rules)
  for (const contribution of contributions) combiner.addServices(contribution)
  for (const contribution of contributions) combiner.addChecks(contribution)
  const { services, checks, watches, templates, objects, checkClaims } = combiner
  const checkFiles = new Map<string, string>()
  checkClaims.forEach((claim, id) => checkFiles.set(id, claim.contribution.file))
  return {
    declared: { services, checks, watches, templates, objects },
    problems: combiner.problems(),
    checkFiles,
    mayHaveAliases: contributions.some(hasAliases),
  }
}

const hasAliases = ({ services, checks }: Contribution): boolean =>
  services.some(({ declared }) => declared.definition.checks.some(({ kind }) => kind.type === 'alias'))
  || checks.some(({ declared }) => declared.definition.kind.type === 'alias')

/** The problems of one kind in one file. Those beyond the display limit are only counted. */
interface ProblemsOfKind {
  readonly contribution: Contribution
  readonly kind: CombineProblem['kind']
  readonly reported: CombineProblem[]
  omitted: number
}

class Combiner {
  readonly #problems = new Map<Contribution, ProblemsOfKind[]>()
  readonly services = new Map<string, DeclaredService>()
  readonly checks = new Map<string, DeclaredCheck>()
  readonly watches: DeclaredWatch[] = []
  readonly templates = new Map<string, DeclaredTemplate>()
  readonly #templateClaims = new Map<string, Claim>()
  readonly objects = new Map<string, DeclaredObject>()
  readonly #objectClaims = new Map<string, Claim>()
  readonly checkClaims = new Map<string, Claim>()
  readonly #serviceClaims = new Map<string, Claim>()
  readonly #rules: CombineRules

  constructor(rules: CombineRules) {
    this.#rules = rules
  }

  addServices(contribution: Contribution): void {
    for (const { declared, claim, checks } of contribution.services) {
      if (!this.#claim('service', this.#serviceClaims, claim)) continue
      this.services.set(claim.id, declared)
      for (const check of checks) {
        this.#claim('check', this.checkClaims, check)
        if (check.script) this.#checkScriptAllowed(check)
      }
    }
    for (const watch of contribution.entries.watches) this.watches.push(watch)
    for (const { declared, claim } of contribution.templates)
      if (this.#claim('template', this.#templateClaims, claim)) this.templates.set(claim.id, declared)
    for (const { declared, claim } of contribution.objects) this.#addObject(declared, claim)
  }

  #addObject(declared: DeclaredObject, claim: Claim): void {
    const { settings } = this.#rules
    const error = settings && objectError(declared.definition, settings)
    if (error !== undefined) {
      const found = { ...error, path: [...claim.path, ...error.path], pointsAt: 'value', severity: 'error' } as const
      this.#report(claim, 'settings', () => this.#downgradeIfPartial(diagnosticIn(claim.contribution.content, found)))
    }
    if (declared.definition.kind === 'node')
      for (const path of declared.definition.scriptPaths)
        this.#checkScriptAllowed({ ...claim, path: [...claim.path, ...path] })
    if (this.#claim('object', this.#objectClaims, claim)) this.objects.set(claim.id, declared)
  }

  addChecks(contribution: Contribution): void {
    for (const { declared, claim } of contribution.checks) {
      if (this.#claim('check', this.checkClaims, claim)) this.checks.set(claim.id, declared)
      if (claim.script) this.#checkScriptAllowed(claim)
    }
  }

  /** Returns the problems up to each file's display limit, plus a count of the rest for each kind. */
  problems(): readonly CombineProblem[] {
    return [...this.#problems.values()]
      .flat()
      .flatMap(({ contribution, kind, reported, omitted }) => [
        ...reported,
        ...omittedSummary(
          contribution.file,
          reported[0]?.diagnostic.severity === 'warning'
            ? { errors: 0, warnings: omitted }
            : { errors: omitted, warnings: 0 },
        ).map(diagnostic => ({ contribution, kind, diagnostic })),
      ])
  }

  /** Records a problem. `describe` is called only within the display limit. */
  #report({ contribution }: Claim, kind: CombineProblem['kind'], describe: () => Diagnostic): void {
    const ofFile = this.#problems.get(contribution) ?? []
    if (ofFile.length === 0) this.#problems.set(contribution, ofFile)
    let ofKind = ofFile.find(known => known.kind === kind)
    if (ofKind === undefined) ofFile.push((ofKind = { contribution, kind, reported: [], omitted: 0 }))
    if (ofKind.reported.length < maxShown) ofKind.reported.push({ contribution, kind, diagnostic: describe() })
    else ofKind.omitted++
  }

  /** Returns false if the ID belongs to an earlier entry. */
  #claim(kind: ClaimKind, claims: Map<string, Claim>, claim: Claim): boolean {
    const { id } = claim
    const before = claims.get(id)
    if (before === undefined) {
      claims.set(id, claim)
      return true
    }
    // A duplicate service also duplicates its checks, and the error was already reported for the service.
    if (claim.serviceId !== '' && before.serviceId === claim.serviceId && before.contribution !== claim.contribution) {
      claims.set(id, claim)
      return true
    }
    const owner = this.#rules.owner(kind, id, [before.contribution.file, claim.contribution.file])
    const claimWins = owner === claim.contribution.file && owner !== before.contribution.file
    const [loser, winner] = claimWins ? [before, claim] : [claim, before]
    this.#report(loser, 'duplicate', () => duplicate(kind, loser, winner))
    if (claimWins) claims.set(id, claim)
    return claimWins
  }

  #checkScriptAllowed(claim: Claim): void {
    if (!this.#rules.scriptsAllowed)
      this.#report(claim, 'scripts', () => this.#downgradeIfPartial(scriptsDisabled(claim)))
  }

  /** Downgrades an error to a warning if only some of the files are known. */
  #downgradeIfPartial(diagnostic: Diagnostic): Diagnostic {
    return this.#rules.partial === true ? { ...diagnostic, severity: 'warning' } : diagnostic
  }
}

function scriptsDisabled({ contribution: { content }, path }: Claim): Diagnostic {
  const at = [...path, 'args']
  return {
    severity: 'error',
    code: 'scripts-disabled',
    at: content.locate(at),
    key: content.name(at),
    message: `Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or 'enable_local_script_checks' to true`,
    hint: 'set "enable_local_script_checks" to true in a configuration file, or pass -enable-local-script-checks',
  }
}

function duplicate(kind: ClaimKind, loser: Claim, owner: Claim): Diagnostic {
  const at = loser.contribution.content.locate(loser.path)
  const other = owner.contribution.content.locate(owner.path)
  const [what, hint] = duplicateTexts(kind, loser.id)
  return {
    severity: 'error',
    code: 'duplicate-id',
    at,
    other,
    key: loser.contribution.content.name(loser.path),
    message: `the ${what} is declared twice: at ${other.file}:${other.line}:${other.column} and at ${at.file}:${at.line}:${at.column}`,
    hint,
  }
}

function duplicateTexts(kind: ClaimKind, id: string): readonly [what: string, hint: string] {
  switch (kind) {
    case 'service':
      return [`service id ${quote(id)}`, 'give one of them another "id"; both may keep their "name"']
    case 'check':
      return [`check id ${quote(id)}`, 'give one of them another "id"']
    case 'template':
      return [`template destination ${quote(id)}`, 'give one of them another "destination"']
    case 'object':
      return [id.replace(/\/(.*)/s, (_all, name: string) => ` ${quote(name)}`), 'keep one of them']
  }
}
