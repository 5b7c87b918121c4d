import { posix } from 'node:path'
import { mergeDiagnostics, type Diagnostic, type Validation } from '../../config/index.js'
import type { SourceFile } from '../layout/file-source.js'
import type { Tree } from '../layout/host-files.js'
import type { Layout } from '../layout/layout.js'
import type { Checkout, Machine } from './checkout.js'

export type NamedHost = Omit<Machine, 'files'>

export interface ValidatedHosts {
  /** Each once. One that only some hosts have names those. */
  readonly diagnostics: readonly Diagnostic[]
  readonly validations: ReadonlyMap<string, Validation>
  /** All that these hosts get. */
  readonly files: ReadonlySet<SourceFile>
}

/** @throws UnusableFiles */
export async function validateHosts(
  layout: Layout,
  hosts: readonly NamedHost[],
  checkout: Checkout,
): Promise<ValidatedHosts> {
  const validations = new Map<string, Validation>()
  const trees = new Set<Tree>()
  for (const host of hosts) {
    const files = await layout.filesOf(host.name)
    trees.add(files.common).add(files.own)
    validations.set(host.name, await checkout.validate({ ...host, files }))
  }
  const ownOf = (host: string): string =>
    layout.hostDirectories.includes(host) ? posix.join(layout.directory, 'hosts', host) : host
  return {
    diagnostics: mergeDiagnostics(
      [...validations].map(([host, { diagnostics }]) => ({ own: ownOf(host), diagnostics })),
    ),
    validations,
    files: new Set([...trees].flatMap(tree => [...tree.files.values()])),
  }
}
