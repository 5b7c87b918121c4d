import { MusterError } from '../../lib/errors.js'
import { shortCommit } from '../../model/revision.js'
import type { Checkout } from '../checkout/checkout.js'
import { validateHosts, type NamedHost } from '../checkout/validate-hosts.js'
import { isAdvice } from '../checkout/validate-host.js'
import type { OpenCommit } from '../git/commit.js'
import { filterErrors } from '../git/filters.js'
import type { DeployDeps } from './ports.js'

/** @throws MusterError DEPLOY_INVALID, once it has reported the diagnostics */
export async function validateCommit(
  commit: OpenCommit,
  hosts: readonly NamedHost[],
  checkout: Checkout,
  { reporter, directory }: Pick<DeployDeps, 'reporter' | 'directory'>,
): Promise<void> {
  if (hosts.length === 0) return
  const { files, ...validated } = await validateHosts(commit.layout, hosts, checkout)
  const filtered = await filterErrors(commit, files, directory)
  const diagnostics = filtered.length > 0 ? filtered : validated.diagnostics
  if (diagnostics.every(isAdvice)) {
    for (const advice of diagnostics) reporter.object(advice)
    return
  }
  reporter.diagnostics(diagnostics, new Map([...files].map(({ source, content }) => [source, content])))
  throw invalidCommit(commit.id)
}

export const invalidCommit = (id?: string): MusterError =>
  new MusterError(
    'DEPLOY_INVALID',
    `the commit ${id === undefined ? '' : `${shortCommit(id)} `}is invalid, so no host gets it`,
    {
      hint: 'correct the files and commit them; a warning counts too, as with "muster validate -strict"',
    },
  )
