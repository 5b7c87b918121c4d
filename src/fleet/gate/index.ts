export { decodeCheck } from './check-records.js'
export { awaitsExternalChecks, copySearchStart, next } from './next.js'
export { reportOf } from './report.js'
export { initialState, type GateAction, type GateEvent, type GateState, type Progress, type Readings } from './state.js'
