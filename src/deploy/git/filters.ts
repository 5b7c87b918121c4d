// Finds the files that git stores in another form than a work tree has them.
import path from 'node:path'
import type { Diagnostic } from '../../config/index.js'
import { chunks } from '../../lib/data/chunks.js'
import { unusableAt, type SourceFile } from '../layout/file-source.js'
import type { OpenCommit } from './commit.js'

/** The attributes that convert a file, other than its line ends. */
const conversions = ['filter', 'ident', 'working-tree-encoding']
/** How the files of Git LFS and git-crypt begin. The commit may lack the attribute that has produced them. */
const filteredContent = /^(?:version https:\/\/git-lfs\.github\.com\/|\0GITCRYPT\0)/

/** @param directory a temporary one, for an index that has the attributes of the commit */
export async function filterErrors(
  { git, id }: OpenCommit,
  files: ReadonlySet<SourceFile>,
  directory: string,
): Promise<readonly Diagnostic[]> {
  const variables = { GIT_INDEX_FILE: path.join(directory, 'index') }
  const toTop = (await git.run(['rev-parse', '--show-cdup'])).trim()
  await git.run(['read-tree', '--no-sparse-checkout', id], '', variables)
  const input = [...files].map(({ realPath }) => `${toTop}${realPath}\0`).join('')
  const output = await git.run(['check-attr', '--cached', '--stdin', '-z', ...conversions], input, variables)
  const converted = new Set(
    chunks(output.split('\0'), 3)
      .filter(([, , value = 'unset']) => value !== 'unspecified' && value !== 'unset')
      .map(([file]) => file),
  )
  return [...files]
    .filter(one => converted.has(toTop + one.realPath) || filteredContent.test(one.content.toString('latin1', 0, 40)))
    .map(({ source }) =>
      unusableAt(
        source,
        'is stored through a git filter, which deploy does not run',
        `commit it without the attributes ${conversions.join(', ')}, or deliver it in another way`,
      ),
    )
}
