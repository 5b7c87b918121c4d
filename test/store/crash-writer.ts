import { writeSync } from 'node:fs'
import { errorCode } from '../../src/lib/errors.js'
import { openLmdbStore } from '../../src/store/index.js'

/*
 * A child process for the LMDB crash tests. Writes pairs of keys from many callers until it is killed, and prints
 * a line for each acknowledged write: round, caller, number, revision.
 */
const [directory = '', round = ''] = process.argv.slice(2)
const store = await openLmdbStore({ directory })

/** Prints a line synchronously, and retries while the pipe is full. */
function report(line: string): void {
  for (let rest = Buffer.from(line); rest.length > 0;) {
    try {
      rest = rest.subarray(writeSync(1, rest))
    } catch (error) {
      if (errorCode(error) !== 'EAGAIN') throw error
    }
  }
}

async function write(caller: number): Promise<never> {
  for (let number = 0; ; number++) {
    const value = Buffer.from(`${round} ${caller} ${number}`)
    const name = `${round}/${caller}/${number}`
    const { revision } = await store.commit({
      when: [{ test: 'absent', key: `left/${name}` }],
      then: [
        { kind: 'put', key: `left/${name}`, value },
        { kind: 'put', key: `right/${name}`, value },
      ],
    })
    report(`${name} ${revision}\n`)
  }
}

await Promise.all(Array.from({ length: 24 }, (_, caller) => write(caller)))
