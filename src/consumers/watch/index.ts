export { watchPlan } from './plan.js'
export { Watches, type WatchState } from './watches.js'
export { handlerInputs, isResult, liveQuery } from './live-query.js'
export type { WatchQuery, WatchSource } from './types.js'
