import type { FlagSpec } from '../../common/flags.js'
import { clientFlags, serverFlags, tenancyFlags } from '../client-settings.js'
import { formatFlag } from '../format.js'
import { metaFlag } from './lines.js'

/** Flags of all commands about access control: which agent is asked. */
export const agentFlags: readonly FlagSpec[] = [...clientFlags, ...serverFlags, ...tenancyFlags]

/** The same, of those that print objects. */
export const objectFlags: readonly FlagSpec[] = [metaFlag, formatFlag, ...agentFlags]

/** A flag with a text. */
export const textFlag = (name: string, placeholder: string, help: string): FlagSpec => ({
  name,
  type: 'string',
  placeholder,
  help,
})

/** The flag that says which token is meant. */
export const tokenIdFlag: FlagSpec = {
  name: 'id',
  aliases: ['accessor-id'],
  type: 'string',
  placeholder: 'ID',
  help: 'accessor ID of the token, or a unique prefix',
}

/** A flag that says yes. */
export const yesFlag = (name: string, help: string): FlagSpec => ({ name, type: 'bool', help })

/** The id of an object, or the beginning of it. */
export const idFlag = (what: string): FlagSpec =>
  textFlag('id', 'ID', `ID of the ${what}, or a unique prefix`)

/** The name of an object. */
export const nameFlag = (what: string): FlagSpec => textFlag('name', 'NAME', `name of the ${what}`)
