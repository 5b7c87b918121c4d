import { defaultTarget } from '../../model/fleet-file.js'
import type { Access } from '../copy/index.js'
import type { FleetFile } from '../layout/fleet-file.js'
import type { DeployRequest } from './ports.js'

/** Decides how to reach the machines: by the flags, then by `deploy.json5`, then by the defaults. */
export const accessOf = (flags: Partial<DeployRequest['access']>, file: FleetFile = {}): Access => ({
  target: (flags.target ?? file.target ?? defaultTarget).replace(/\/+$/, ''),
  user: flags.user ?? file.user ?? 'root',
  sudo: flags.sudo ?? file.sudo ?? false,
  copy: flags.copy,
  restartCommand: flags.restartCommand,
})
