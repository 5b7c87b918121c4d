import fs from 'node:fs'
import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import type { Command, CommandEntry } from '../command.js'
import { manPages } from './man-page.js'

/**
 * Creates `muster man`. The command list is a parameter because it includes this command, so importing it would be
 * circular.
 */
export const manOf = (commands: readonly CommandEntry[]): Command => ({
  usage: 'man FOLDER',
  description:
    'Writes man pages to a directory: muster.1 and one page for each command, with the same content as -h. The Debian package includes these pages.',
  examples: [['muster man ~/.local/share/man/man1', 'then "man muster" and "man muster-kv-get" show them']],
  flags: [],
  async run({ positional: [folder, ...more] }, io) {
    if (folder === undefined || more.length > 0)
      throw new MusterError('USAGE', 'exactly one FOLDER argument is required', {
        hint: 'the folder is created if it does not exist',
      })
    const place = path.resolve(io.cwd, folder)
    fs.mkdirSync(place, { recursive: true })
    const pages = await manPages(commands)
    for (const { file, text } of pages) fs.writeFileSync(path.join(place, file), text)
    io.out(`Wrote ${pages.length} pages to ${place}.\n`)
    return 0
  },
})
