import fs from 'node:fs'
import path from 'node:path'

/** bbolt's page size, which is that of the machine, is in its first page. */
const pageSizeOffset = 24

/** @param dataFolder the `--data-dir` of an etcd that is stopped or paused */
function editDatabase(dataFolder: string, text: string, edit: (database: Buffer, offset: number) => void): void {
  const file = path.join(dataFolder, 'member', 'snap', 'db')
  const database = fs.readFileSync(file)
  if (!database.includes(text)) throw new Error(`${file} does not contain "${text}"`)
  // Free pages can have old copies of the text.
  for (let at = database.indexOf(text); at !== -1; at = database.indexOf(text, at + 1)) edit(database, at)
  fs.writeFileSync(file, database, { flag: 'r+' })
}

/** Flips the lowest bit of the last character of a stored text. */
export function flipBit(dataFolder: string, text: string): void {
  editDatabase(dataFolder, text, (database, offset) => {
    const at = offset + text.length - 1
    database.writeUInt8(database.readUInt8(at) ^ 1, at)
  })
}

/** Fills the page that has a stored text with a byte, from the position `from` in that page. */
export function overwritePage(dataFolder: string, text: string, byte = 0, from = 0): void {
  editDatabase(dataFolder, text, (database, offset) => {
    const pageSize = database.readUInt32LE(pageSizeOffset)
    const start = offset - (offset % pageSize)
    database.fill(byte, start + from, start + pageSize)
  })
}
