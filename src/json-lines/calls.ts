// The targets, arguments and servers of calls as JSON, for the command and the page.

import { UsageError } from '../index.ts'
import type { Server } from '../libraries/services/index.ts'
import { isName } from './command-schemas.ts'
import { dataFromJson } from './data.ts'
import { identityOf, type JsonLine } from './event-lines.ts'

/** Arguments are spread into a function call, so many more would overflow the stack. */
const ARGUMENTS_MAX = 10_000

/** A method with its service. */
export interface CallTarget {
  readonly service: string
  readonly method: string
}

/**
 * Splits `lamp.set`. Names of services may contain dots.
 * @throws UsageError if a part is missing.
 */
export function parseTarget(text: string): CallTarget {
  const dot = text.lastIndexOf('.')
  const service = text.slice(0, Math.max(0, dot))
  const method = text.slice(dot + 1)
  if (isName(service) && isName(method)) return { service, method }
  throw new UsageError('name the method with its service, such as lamp.set')
}

/**
 * Reads the arguments of a call, with bytes at any depth.
 * @throws UsageError if they are no array.
 */
export function parseArguments(json: unknown): unknown[] {
  if (Array.isArray(json) && json.length <= ARGUMENTS_MAX) return json.map(dataFromJson)
  throw new UsageError(
    `the arguments have to be an array of up to ${ARGUMENTS_MAX} values, such as [{"copies":2}]`,
  )
}

/** A peer and what it serves, as JSON. */
export function serverToJson({ peer, services, methods }: Server): JsonLine {
  return { ...identityOf(peer), services, methods }
}
