// The hints with which a node describes its values to Home Assistant. Any peer can set one, so a
// hint has no topics or templates.
// Spec: home-assistant.md 3.

import { WireError } from '../base/errors.ts'
import { isObject } from '../base/plain-data.ts'
import type { Choice } from '../descriptions/fields.ts'

const HINTED_PLATFORMS = ['sensor', 'binary_sensor', 'switch', 'button', 'number'] as const
/** The kinds of entities that a bridge announces. */
export const PLATFORMS = [...HINTED_PLATFORMS, 'select'] as const

/** The field that makes a derived hint a `select`. A symbol, so that no hint of a peer has it. */
export const CHOICES = Symbol('choices')

/** One of PLATFORMS. */
export type Platform = (typeof PLATFORMS)[number]

/** A checked hint. */
export interface Hint {
  /** Undefined if neither the hint nor the type of the value determines it. */
  readonly platform: Platform | undefined
  /** The method of a switch, a button or a number, as `SERVICE.METHOD`. */
  readonly call: string | undefined
  /** The options that are passed to Home Assistant unchanged. */
  readonly options: Readonly<Record<string, unknown>>
  /** Whether Home Assistant takes only numbers as states. */
  readonly isNumeric: boolean
  readonly choices?: readonly Choice[]
}

interface Rule {
  readonly expected: string
  readonly accepts: (value: unknown) => boolean
}

type Rules = Readonly<Record<string, Rule>>

function oneOf(...allowed: readonly unknown[]): Rule {
  return { expected: allowed.join(' or '), accepts: (value) => allowed.includes(value) }
}

function textLike(pattern: RegExp, expected: string): Rule {
  return { expected, accepts: (value) => typeof value === 'string' && pattern.test(value) }
}

const TEXT = textLike(/^\S[^\p{Cs}]{0,254}$/u, 'a text of 1 to 255 characters')
const FLAG = oneOf(true, false)
const COUNT: Rule = {
  expected: 'an integer from 0',
  accepts: (value) => Number.isSafeInteger(value) && (value as number) >= 0,
}

const FINITE: Rule = { expected: 'a number', accepts: Number.isFinite }
const STEP: Rule = {
  expected: 'a number from 0.001',
  accepts: (value) => Number.isFinite(value) && (value as number) >= 0.001,
}
const CLASS = textLike(/^[a-z\d_]{1,50}$/, 'a class in lower case, such as temperature')

const OF_ENTITIES: Rules = {
  name: TEXT,
  icon: textLike(/^[\w-]{1,50}:[\w-]{1,100}$/, 'a text such as mdi:lamp'),
  enabled_by_default: FLAG,
}

const OF_SENSORS: Rules = {
  ...OF_ENTITIES,
  device_class: CLASS,
  entity_category: oneOf('diagnostic'),
  expire_after: COUNT,
  force_update: FLAG,
}

const OF_NUMBERS: Rules = {
  state_class: oneOf('measurement', 'measurement_angle', 'total', 'total_increasing'),
  unit_of_measurement: TEXT,
  suggested_display_precision: COUNT,
}

const OF_CONTROLS: Rules = { ...OF_ENTITIES, entity_category: oneOf('config', 'diagnostic') }

const RULES: Readonly<Record<Platform, Rules>> = {
  sensor: { ...OF_SENSORS, ...OF_NUMBERS },
  binary_sensor: OF_SENSORS,
  switch: { ...OF_CONTROLS, device_class: oneOf('outlet', 'switch') },
  button: { ...OF_CONTROLS, device_class: oneOf('identify', 'restart', 'update') },
  select: OF_CONTROLS,
  number: {
    ...OF_CONTROLS,
    device_class: CLASS,
    unit_of_measurement: TEXT,
    min: FINITE,
    max: FINITE,
    step: STEP,
    mode: oneOf('auto', 'box', 'slider'),
  },
}

const CLASSES_OF_TEXTS: readonly unknown[] = ['date', 'enum', 'timestamp', 'uptime']

/**
 * The valid units of the most common device classes, whose units do not change. Home Assistant
 * checks the other classes itself.
 */
const UNITS = new Map<unknown, Rule>([
  ['temperature', oneOf('°C', '°F', 'K')],
  ['humidity', oneOf('%')],
  ['battery', oneOf('%')],
  ['measurement_angle', oneOf('°')],
])

/** Whether the entities of a platform call a method. */
export function isControl(platform: unknown): boolean {
  return ['switch', 'button', 'number', 'select'].includes(platform as string)
}

/** The range that Home Assistant accepts for a number entity with these options. */
export function rangeOf({ min = 0, max = 100 }: Hint['options']): [min: number, max: number] {
  return [min as number, max as number]
}

/**
 * Checks a hint. Undefined is an empty hint.
 * @param usual the platform that fits the value, if there is one.
 * @throws WireError that names the wrong field.
 */
export function readHint(given: unknown, usual: Platform | undefined): Hint {
  const hint = given === undefined ? {} : given
  if (!isObject(hint) || Symbol.iterator in hint) {
    throw wrong('it has to be an object, or false')
  }

  const {
    platform: named,
    call,
    [CHOICES]: choices,
    ...options
  } = hint as Record<string, unknown> & { [CHOICES]?: readonly Choice[] }
  const control = choices === undefined ? 'switch' : 'select'
  const platform = (named ?? (call === undefined ? usual : control)) as Platform | undefined
  if (platform !== undefined && !choices) check('platform', platform, oneOf(...HINTED_PLATFORMS))
  if (isControl(platform)) check('call', call, textLike(/.\../s, 'a method such as lamp.set'))
  else if (call !== undefined) throw wrong('only a switch, a button or a number has the field call')

  const rules = RULES[platform ?? 'sensor']
  for (const [field, value] of Object.entries(options)) {
    if (!Object.hasOwn(rules, field)) {
      const fields = Object.keys(rules).join(', ')
      throw wrong(`a ${platform ?? 'sensor'} has no field ${field}, only ${fields}`)
    }
    check(field, value, rules[field] as Rule)
  }

  const [min, max] = rangeOf(options)
  if (min >= max) throw wrong(`min has to be less than max, but they are ${min} and ${max}`)

  const isNumeric = platform === 'number' || (platform === 'sensor' && checkUnits(options))
  return {
    platform,
    call: call as string | undefined,
    options,
    isNumeric,
    ...(choices && { choices }),
  }
}

/**
 * @returns whether a sensor with these options is numeric.
 * @throws WireError if they do not go together.
 */
function checkUnits(options: Readonly<Record<string, unknown>>): boolean {
  const { device_class: deviceClass, state_class: stateClass, unit_of_measurement: unit } = options
  const ofNumbers = Object.keys(OF_NUMBERS).find((field) => field in options)
  if (CLASSES_OF_TEXTS.includes(deviceClass)) {
    if (ofNumbers === undefined) return false
    throw wrong(`a sensor of the class ${deviceClass} has no ${ofNumbers}`)
  }
  for (const name of [deviceClass, stateClass]) {
    const rule = UNITS.get(name)
    if (rule !== undefined) check(`the unit_of_measurement of ${name}`, unit, rule)
  }
  return deviceClass !== undefined || ofNumbers !== undefined
}

function check(field: string, value: unknown, { expected, accepts }: Rule): void {
  if (!accepts(value)) throw wrong(`${field} has to be ${expected}`)
}

function wrong(message: string): WireError {
  return new WireError('home-assistant.md 3.2', message)
}
