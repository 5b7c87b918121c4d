import path from 'node:path'
import type { AddressChoice, NamedAddress } from '../../config/index.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { ifValid, object, string } from '../../lib/json/decoders.js'

/** Stores the advertised address once it has been seen on an interface of this machine. */
const addressFile = (dataDir: string): string => path.join(dataDir, 'local-address')
const choiceFile = (dataDir: string): string => path.join(dataDir, 'local-interface.json')

/**
 * The placeholder for a previous address that was not recorded. An agent of 0.4.0 recorded only its current address,
 * and may have moved from the right address to that of a container bridge.
 */
export const unknownAddress: NamedAddress = { name: '', address: '' }

const namedAddress = ifValid(object({ name: string, address: string }))

/** Returns the address of this machine that the agent last advertised. */
export function readAddressChoice(dataDir: string): AddressChoice | undefined {
  const address = dataDir === '' ? undefined : tryReadFile(addressFile(dataDir))?.trim()
  if (address === undefined) return undefined
  const { current, previous } = fieldsOf(tryParseJson(tryReadFile(choiceFile(dataDir)) ?? ''))
  const saved = namedAddress(current)
  return saved?.address === address
    ? { current: saved, previous: namedAddress(previous) }
    : { current: { name: '', address }, previous: unknownAddress }
}

export function persistAddressChoice(dataDir: string, choice: AddressChoice): void {
  if (dataDir === '') return
  writeOrRetry(choiceFile(dataDir), () => {
    replaceFileSync(choiceFile(dataDir), `${JSON.stringify(choice)}\n`)
    replaceFileSync(addressFile(dataDir), `${choice.current.address}\n`)
  })
}
