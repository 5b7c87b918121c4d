export { compileFilter } from './compile.js'
export { filterTooCostly, InvalidFilter } from './filter-errors.js'
export { Meter } from './meter.js'
export type { SelectorTree } from './selector-tree.js'
