#!/usr/bin/env node
// The entry point, built into dist/muster.js.
import module from 'node:module'
import { fileURLToPath } from 'node:url'

const isAgent = process.argv[2] === 'agent'

// Without a listener, SIGUSR1 opens Node's debugger to all users of the machine.
process.on('SIGUSR1', () => undefined)

// SIGHUP must not end an agent that is starting or restarting. No edit is lost, because the agent adds the listener
// that reloads before it reads its files. The variable stands for nohup: see lib/process/hangup.ts.
if (isAgent || process.env.MUSTER_IGNORE_SIGHUP === '1') process.on('SIGHUP', () => undefined)

// A small stored value retains the whole pool that it was allocated from, and Node.js 26 has pools of 64 KiB.
Buffer.poolSize = 8 * 1024

/** Available from Node.js 22.1. */
const { enableCompileCache } = module as { enableCompileCache?: (options: string | object) => unknown }

// The cache is executable code, so it lives next to the program instead of in the shared temporary directory. Only a
// portable cache is shared between users, and not with `readOnly`. An agent would retain the shared one in memory.
const directory = fileURLToPath(new URL('compiled', import.meta.url))
const takesOptions = Number.parseInt(process.versions.node) >= 26
enableCompileCache?.(takesOptions ? { directory, portable: !isAgent } : directory)

// The signal may have arrived while Node.js was starting.
if (process.features.inspector && ![process.env.NODE_OPTIONS, ...process.execArgv].join().includes('--inspect')) {
  const inspector = process.getBuiltinModule('node:inspector')
  if (inspector.url() !== undefined) inspector.close()
}

void import('./main.js')
