import path from 'node:path'

/**
 * Returns the built path of a test or benchmark program, such as `test/store/crash-writer`. A path relative to the
 * importing module would not work, because the build moves shared modules into chunks. In a test, pass a
 * literal: the runner finds it to bundle the program.
 */
export const builtProgram = (name: string): string => path.resolve('build', `${name}.js`)
