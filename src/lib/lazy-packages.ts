/*
 * Large packages that most processes never use. They are not bundled, so their paths stay valid when an upgrade
 * replaces the files of a running agent.
 */
import { createRequire } from 'node:module'
import type * as Re2js from 're2js'
import type * as Yaml from 'yaml'

const load = (name: string): unknown => createRequire(import.meta.url)(name)

export const loadRe2js = (): typeof Re2js => load('re2js') as typeof Re2js
export const loadYaml = (): typeof Yaml => load('yaml') as typeof Yaml
