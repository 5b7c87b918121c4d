import { earlierToken } from '../../fleet/index.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import { allowsReads } from '../../model/acl/read-permissions.js'
import type { TokenAudit } from './token-audit.js'
import type { AuditedToken, TokenOwner } from './token-uses.js'
import type { FurtherProblemSource } from '../problems/problem-list.js'

/** One token may be in thousands of services. */
const maxListed = 50

const consequences: Readonly<Record<AuditedToken, string>> = {
  agent: 'the agent cannot update its node',
  default: 'requests without a token fail, and so does whatever has no token of its own, such as DNS',
  dns: 'DNS answers SERVFAIL',
  configFileServiceRegistration: 'changes to the services in config files cannot reach the catalog',
  replication: 'this agent cannot replicate ACLs with it',
}

/** The tokens that an enrollment or `muster acl agent-tokens` creates. */
const generatedTokens: readonly AuditedToken[] = ['agent', 'dns', 'configFileServiceRegistration']

/** The tokens in the agent's configuration that the servers do not know, unless another problem reports that. */
export const unknownTokenProblems =
  (audit: Pick<TokenAudit, 'unknownUses'>): FurtherProblemSource =>
  ({ authorizer }, others) => {
    const uses = audit.unknownUses()
    if (uses.length === 0) return []
    const listed = new Set(others.flatMap(({ code, subject }) => [code, `${code} ${subject}`]))
    // The other problems do not show that a deployment is to blame.
    const unreported = uses.filter(use => use.isFromDeployment || !isReported(use.owner, listed, others))
    const visible = unreported.filter(({ owner }) => allowsReads(authorizer, permissionsFor(owner)))
    const kindOf = (isFromDeployment: boolean) => (isFromDeployment ? {} : { kind: earlierToken })
    const problems = visible.slice(0, maxListed).map(({ owner, isFromDeployment }): Problem => ({
      code: 'acl-token-unknown',
      ...describe(owner),
      ...kindOf(isFromDeployment),
      visibility: () => ({ requires: permissionsFor(owner) }),
    }))
    const rest = visible.slice(maxListed)
    if (rest.length === 0) return problems
    const summary: Problem = {
      code: 'acl-token-unknown',
      subject: 'other definitions',
      cause: `this problem also applies to ${count(rest.length, 'other definition')}`,
      remedy: 'replace the listed tokens first; the others are listed then',
      ...kindOf(rest.some(use => use.isFromDeployment)),
      visibility: () => ({ requires: rest.flatMap(({ owner }) => permissionsFor(owner)) }),
    }
    return [...problems, summary]
  }

const permissionsFor = (owner: TokenOwner) => ('requires' in owner ? [owner.requires] : [])

/** @param listed the code of each other problem, and its code with its subject */
function isReported(owner: TokenOwner, listed: ReadonlySet<string>, others: readonly Problem[]): boolean {
  const isNamedBy = (code: Problem['code'], key: string): boolean =>
    others.some(other => other.code === code && other.tokenKeys?.includes(key) === true)
  switch (owner.kind) {
    case 'agent':
      // No other problem covers all uses of the default token.
      if (owner.token === 'default') return false
      if (owner.token === 'replication') return listed.has('acl-replication-failing')
      if (generatedTokens.includes(owner.token) && isNamedBy('not-enrolled', 'acl.tokens.agent')) return true
      return isNamedBy('sync-denied', owner.key) || isNamedBy('no-servers', owner.key)
    case 'source':
      return isNamedBy('sync-denied', owner.key) || isNamedBy('alias-unreadable', owner.key)
    case 'service':
    case 'check':
      return (
        listed.has(`sync-denied ${owner.kind} ${JSON.stringify(owner.id)}`)
        || owner.checkIds.some(id =>
          ['sync-denied', 'alias-unreadable'].some(code => listed.has(`${code} check ${JSON.stringify(id)}`)),
        )
      )
    case 'template':
      return listed.has(`template-failed ${owner.destination}`)
    case 'watch':
      return false
  }
}

function describe(owner: TokenOwner): Pick<Problem, 'subject' | 'cause' | 'remedy'> {
  const text = (subject: string, location: string | undefined, consequence: string, remedy: string) => ({
    subject,
    cause: `the token of ${subject}${location === undefined ? '' : ` (${location})`} was deleted, has expired or is mistyped, so ${consequence}`,
    remedy,
  })
  const replaceInFile = 'set "token" there to the secret of a valid token; "muster acl token create" creates one'
  const cannotSync = 'changes to its definition cannot reach the catalog'
  switch (owner.kind) {
    case 'agent':
      return text(
        owner.key,
        owner.isOverride ? 'set through the API' : owner.location,
        consequences[owner.token],
        agentRemedy(owner),
      )
    case 'source':
      return text(
        owner.key,
        owner.location,
        'changes to the services of containers cannot reach the catalog',
        `set ${owner.key} to the secret of a valid token`,
      )
    case 'service':
    case 'check':
      return text(
        `${owner.kind} ${JSON.stringify(owner.id)}`,
        owner.location,
        cannotSync,
        owner.isDeclared ? replaceInFile : 'register it again with a valid token, or deregister it',
      )
    case 'watch':
      return text(`the watch at ${owner.location}`, undefined, 'its handler does not run', replaceInFile)
    case 'template':
      return text(`the template at ${owner.location}`, undefined, 'its queries fail', replaceInFile)
  }
}

/** A token that was set through the API overrides the files, so a new one in a file would have no effect. */
function agentRemedy({ token, key, isOverride }: Extract<TokenOwner, { kind: 'agent' }>): string {
  const replace = isOverride
    ? `run "muster acl set-agent-token ${key.replace('acl.tokens.', '')} TOKEN" on this machine`
    : `set ${key} to the secret of a valid token`
  if (!generatedTokens.includes(token)) return replace
  return `run "muster acl agent-tokens" on this machine with a management token, or ${replace}`
}
