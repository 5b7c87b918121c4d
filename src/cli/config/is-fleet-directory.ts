import fs from 'node:fs'
import path from 'node:path'
import { fleetFileName } from '../../model/fleet-file.js'

/** An agent's config directory may have a `deploy.json5` too, for a service of that name. */
export const isFleetDirectory = (directory: string): boolean =>
  fs.existsSync(path.join(directory, fleetFileName))
  && ['common', 'roles', 'hosts'].some(name => fs.existsSync(path.join(directory, name)))
