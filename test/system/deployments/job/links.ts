/** Turns files and directories of a commit into symbolic links, which changes nothing that a host gets. */
import path from 'node:path'
import type { File, Files } from './disks.js'
import { ofType, pathOf, type Repository } from './repository.js'

/** `linkTo` starts at the top of the repository. */
export type Entry = File | { readonly linkTo: string }

export function withLinks(files: Files, repository: Repository): ReadonlyMap<string, Entry> {
  const entries = new Map<string, Entry>(files)
  for (const { directory, defect } of ofType(repository, 'bad file'))
    if (defect === 'dangling link') entries.set(`${pathOf(directory)}/gone.json5`, { linkTo: 'store/gone' })
  // Inner paths go first, so that a linked directory can hold links.
  const links = ofType(repository, 'link').toSorted((a, b) => b.path.length - a.path.length)
  for (const link of links) {
    const linkTo = `store/${link.path.replaceAll(/\W/g, '-')}`
    const moved = [...entries].filter(([name]) => `${name}/`.startsWith(`${link.path}/`))
    for (const [name, entry] of moved) {
      entries.delete(name)
      entries.set(path.join(linkTo, path.relative(link.path, name)), entry)
    }
    if (moved.length > 0) entries.set(link.path, { linkTo })
  }
  return entries
}
