// Lets environment variables override the options of a node. They are the same variables that back
// the command's network flags.

import { UsageError } from '../../errors.ts'
import { looksLikeKey } from '../security/key-text.ts'
import {
  DEFAULT_NAME_VARIABLE,
  type Environment,
  parseList,
  readSwitch,
  readVariable,
  refuseStrayKey,
  TEXT_OPTIONS,
  type TextOption,
  withOption,
} from './flag-options.ts'
import type { LyreOptions } from './options.ts'
import { copyNodeOptions, resolveOptions } from './settings.ts'

/**
 * Returns the options with the overrides from environment variables applied.
 * @param userKey the key that `lyre secure` has saved, if there is one.
 * @throws UsageError if an option or a variable is wrong. The message names the variable.
 */
export function withVariables(
  given: LyreOptions,
  variables: Environment,
  userKey: () => LyreOptions['networkKey'],
): LyreOptions {
  const take = <Value>(name: string, read: (text: string) => Value): Value | undefined => {
    const text = readVariable(variables, name)
    if (name !== TEXT_OPTIONS.key.variable && looksLikeKey(text ?? '')) {
      throw new UsageError(`the variable ${name} looks like a key: put keys into LYRE_KEY_FILE`)
    }
    try {
      return text === undefined ? undefined : read(text)
    } catch (error) {
      const { message } = error as Error
      throw new UsageError(`the variable ${name} has the value '${text}': ${message}`)
    }
  }

  const isOpen = take('LYRE_OPEN', parseSwitch)
  let options = copyNodeOptions(given)
  // An option such as `remember` may be invalid until a variable is applied, so a variable is
  // blamed only for an error that it causes.
  let fault = faultOf(options)

  const rows = Object.values<TextOption>(TEXT_OPTIONS)
  if (options.name === undefined)
    rows.unshift({ ...TEXT_OPTIONS.name, variable: DEFAULT_NAME_VARIABLE })
  for (const row of rows) {
    if (isOpen && (row === TEXT_OPTIONS.key || row === TEXT_OPTIONS.deviceKey)) continue
    const { variable, parse = parseSwitch, repeats } = row
    take(variable, (text) => {
      options = withOption(options, row, repeats ? parseList(text, parse) : parse(text))
      const before = fault
      fault = faultOf(options)
      if (fault !== undefined && before === undefined) throw fault
    })
  }

  if (isOpen) return options
  const networkKey = options.networkKey ?? userKey()
  if (networkKey === undefined) refuseStrayKey(variables)
  return { ...options, networkKey }
}

function faultOf(options: LyreOptions): Error | undefined {
  try {
    resolveOptions(options)
    return undefined
  } catch (error) {
    return error as Error
  }
}

function parseSwitch(text: string): boolean {
  const isOn = readSwitch(text)
  if (isOn !== undefined) return isOn
  throw new UsageError('It has to be 1 or 0.')
}
