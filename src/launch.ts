#!/usr/bin/env node
// The entry point, built into dist/muster.js.
import module from 'node:module'
import { fileURLToPath } from 'node:url'

/** Available from Node.js 22.1. */
const { enableCompileCache } = module as { enableCompileCache?: (directory: string) => unknown }

// The cache is executable code, so it lives next to the program instead of in the shared temporary directory. Node.js
// runs without it if the directory is not writable.
enableCompileCache?.(fileURLToPath(new URL('compiled', import.meta.url)))

await import('./main.js')
