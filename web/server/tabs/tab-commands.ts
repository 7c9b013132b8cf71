// The commands that a tab can give, with the types of their fields.

import { isRecord } from '../../../protocol/base/plain-data.ts'
import { UsageError } from '../../../src/index.ts'
import {
  BOOLEAN,
  COUNT,
  type Field,
  field,
  isName,
  NAME,
  objectOf,
  type Shape,
  TEXT,
  TRUE,
} from '../../../src/json-lines/command-schemas.ts'
import { NODE_COMMANDS } from '../../../src/json-lines/commands.ts'
import type { CallStep } from '../../shared/call-steps.ts'
import { LOG_QUERY } from '../log/live-log.ts'
import { OPERATION_COMMANDS } from '../operations/operations.ts'
import { VIEW_QUERY } from '../view-models/view-query.ts'

const METHODS_MAX = 1_024
const STEPS: Readonly<Record<CallStep['step'], true>> = {
  call: true,
  taken: true,
  cancel: true,
  result: true,
  stream: true,
  value: true,
  end: true,
  error: true,
}

const STEP = field(
  `one of ${Object.keys(STEPS).join(', ')}`,
  (value) => typeof value === 'string' && Object.hasOwn(STEPS, value),
)
const HEADERS = field(
  'an object of strings',
  (value) => isRecord(value) && Object.values(value).every((text) => typeof text === 'string'),
)
const METHOD = objectOf({ optional: { oneAtATime: Boolean } })
const METHODS: Field = (value, key) => {
  const names = isRecord(value) ? Object.keys(value) : undefined
  if (names === undefined || names.length > METHODS_MAX || !names.every(isName)) {
    throw new UsageError(
      `the value of "${key}" has to be an object of up to ${METHODS_MAX} methods`,
    )
  }
  const entries = Object.entries(value as object)
  return Object.fromEntries(entries.map(([name, options]) => [name, METHOD(options, name)]))
}

/** The schema of each tab command, for checkCommand(). */
export const TAB_COMMANDS: Readonly<Record<string, Shape>> = {
  scene: { needed: { scene: VIEW_QUERY } },
  readLog: { needed: { readLog: LOG_QUERY } },
  start: { needed: { start: objectOf({ optional: { name: TEXT, headers: HEADERS } }) } },
  call: { needed: { call: objectOf({ needed: { step: STEP, id: COUNT, data: TEXT } }) } },
  serve: {
    needed: {
      serve: objectOf({ needed: { name: NAME, methods: METHODS }, optional: { isExact: BOOLEAN } }),
    },
  },
  describe: {
    needed: {
      describe: objectOf({ needed: { name: NAME, schema: TEXT }, optional: { service: NAME } }),
    },
  },
  catchUp: { needed: { catchUp: TRUE } },
  withdraw: { needed: { withdraw: NAME } },
  ...OPERATION_COMMANDS,
  ...NODE_COMMANDS,
}
