import type { Machine } from '../types.js'
import type { Heartbeat } from './membership-messages.js'

/** Returns what a heartbeat says about the machine. */
export const machineFields = (machine: Machine): Pick<Heartbeat, 'bootId' | 'isAddressLost'> => ({
  bootId: machine.bootId,
  ...(machine.isAddressLost() && { isAddressLost: true }),
})
