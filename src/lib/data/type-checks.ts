import { isObject } from './plain-data.js'

export type TypeCheck = (value: unknown) => boolean

/** The validator for each key of an object. */
export type FieldChecks = Readonly<Record<string, TypeCheck>>

export const isString = (value: unknown): value is string => typeof value === 'string'
export const isNumber = (value: unknown): value is number => typeof value === 'number'
export const isBoolean = (value: unknown): value is boolean => typeof value === 'boolean'
export const isStringArray = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every(isString)

/** Returns a validator for an object with arbitrary keys whose values all pass `accepts`. */
export const isMapOf =
  (accepts: TypeCheck): TypeCheck =>
  value =>
    isObject(value) && Object.values(value).every(accepts)

/** Whether each listed key passes its validator. Extra keys are allowed. */
export const hasAll = (value: Readonly<Record<string, unknown>>, accepted: FieldChecks): boolean =>
  Object.entries(accepted).every(([key, accepts]) => accepts(value[key]))
