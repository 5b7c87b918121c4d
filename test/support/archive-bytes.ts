import { buffer } from 'node:stream/consumers'
import { writeArchive } from '../../src/backup/index.js'

/** Returns a whole snapshot archive. */
export const archiveBytes = (...args: Parameters<typeof writeArchive>): Promise<Buffer> => buffer(writeArchive(...args))
