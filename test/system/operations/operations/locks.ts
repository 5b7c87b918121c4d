// A program that must run on one machine at a time.
import { running, stateOf, upgraded } from '../model.js'
import { combinations, hostsOf, type Operation } from '../operation.js'

export const lockOperations: readonly Operation[] = [
  {
    // One machine holds the lock, and the other stands by.
    name: 'start-lock',
    weight: 4,
    waits: true,
    choices: model => {
      if (running(model).filter(one => one.wantsLock).length > 1) return []
      const hosts = hostsOf(upgraded(model))
      return combinations(hosts, hosts).filter(([one, other]) => one !== other)
    },
    apply: (model, ...hosts) => {
      for (const host of hosts) stateOf(model, host).wantsLock = true
    },
    run: ({ fleet }, ...hosts) => {
      for (const host of hosts) fleet.machine(host).lock.enable()
      return Promise.resolve()
    },
  },
  {
    name: 'stop-lock',
    weight: 2,
    choices: model => combinations(hostsOf(running(model).filter(one => one.wantsLock))),
    apply: (model, host) => {
      stateOf(model, host).wantsLock = false
    },
    run: ({ fleet }, host) => fleet.machine(host).lock.disable(),
  },
]
