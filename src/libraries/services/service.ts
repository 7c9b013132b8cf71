// The definition of a service, which its callers and its servers share.

import { isObject } from '../../../protocol/base/plain-data.ts'
import { NAME_BYTES_MAX } from '../../../protocol/services/calls.ts'
import { fits } from '../../../protocol/zre/zre.ts'
import {
  formatIssues,
  isOn,
  isPromise,
  refuseUnknownOptions,
  type SchemaResult,
  type StandardSchema,
  type Stripped,
  shown,
  UsageError,
  withIssues,
  withoutStripped,
} from '../kit.ts'
import { CallError } from './errors.ts'
import type {
  CalledMethods,
  MethodOptions,
  OptionsOfMethod,
  ServedMethods,
  ServiceSchemas,
} from './method-types.ts'

/**
 * A service: its name, and an interface with its methods. Create it with defineService() or
 * inferService().
 * @typeParam Served the methods as their handlers see them. They differ from those of callers if a
 *   validator transforms its value.
 */
export interface ServiceDefinition<Methods extends object, Served extends object = Methods> {
  readonly name: string
  readonly methods: { readonly [Name in keyof Methods]?: MethodOptions }
  /** Whether peers can call only the methods in `methods`, as with inferService(). */
  readonly isComplete?: boolean
  /** Only for the compiler. */
  readonly '~methods'?: Methods
  /** Only for the compiler. */
  readonly '~served'?: Served
}

/** A result of defineService() or inferService(). */
export type AnyService<Methods extends object = object> =
  // biome-ignore lint/suspicious/noExplicitAny: callers do not depend on the types of handlers.
  ServiceDefinition<Methods, any>

/**
 * Defines a service: `defineService<Lamp>('lamp', { set: { idempotent: true } })`.
 * @param methods options for single methods. The compiler refuses a validator that contradicts its
 *   method.
 * @throws UsageError if the name is wrong.
 */
export function defineService<Methods extends object>(
  name: string,
  methods: { readonly [Name in keyof Methods]?: OptionsOfMethod<Methods[Name]> } = {},
): ServiceDefinition<Methods> {
  return define(name, methods, METHOD_OPTIONS)
}

/**
 * Defines a service whose types follow from its validators:
 * `inferService('door', { open: { arguments: z.tuple([z.string()]), result: z.boolean() } })`.
 * @param methods all methods of the service, with their options. Peers can call no others.
 * @throws UsageError if the name is wrong.
 */
export function inferService<Schemas extends ServiceSchemas<Schemas>>(
  name: string,
  methods: Schemas,
): ServiceDefinition<CalledMethods<Schemas>, ServedMethods<Schemas>> {
  if (typeof methods !== 'object' || methods === null) {
    throw new UsageError(
      'inferService() takes a name, and an object with the options of each method',
    )
  }
  return { ...define(name, methods, INFERRED_OPTIONS), isComplete: true }
}

function define<Methods extends object, Served extends object>(
  name: string,
  methods: object,
  known: typeof METHOD_OPTIONS,
): ServiceDefinition<Methods, Served> {
  if (typeof name !== 'string' || name === '' || !fits(name, NAME_BYTES_MAX)) {
    throw new UsageError(
      `the name of a service is a string of 1 to ${NAME_BYTES_MAX} bytes of UTF-8`,
    )
  }
  const entries = entriesOf(methods)
  for (const [method, options] of entries) {
    refuseUnknownOptions(`the method ${name}.${method}`, options ?? {}, known)
  }
  return { name, methods: Object.fromEntries(entries) as ServiceDefinition<Methods>['methods'] }
}

/** The options of methods by their names, also those of a Map, of getters and of prototypes. */
function entriesOf(methods: object): [string, MethodOptions | undefined][] {
  if (methods instanceof Map) return [...methods]
  const given = Object(methods)
  const entries = new Map(Object.entries<MethodOptions | undefined>(given))
  for (let at = Object.getPrototypeOf(given); at !== null; at = Object.getPrototypeOf(at)) {
    for (const name of Object.getOwnPropertyNames(at)) {
      if (name in Object.prototype || typeof given[name] !== 'object') continue
      entries.set(name, given[name])
    }
  }
  return [...entries]
}

/** @throws UsageError unless it is a definition. */
export function checkService(service: AnyService): void {
  if (typeof service?.name === 'string' && Object(service.methods) === service.methods) return
  const name = typeof service === 'string' ? service : 'name'
  throw new UsageError(
    `a service needs its definition: defineService('${name}'), not ${shown(service)}`,
  )
}

/** The options of a method by its name, which may come from a peer. */
export function optionsOf({ methods }: AnyService, method: string): MethodOptions {
  const known = methods as Readonly<Record<string, MethodOptions | undefined>>
  const options = (Object.hasOwn(known, method) && known[method]) || NO_OPTIONS
  const { idempotent, oneAtATime } = options
  if (typeof idempotent !== 'string' && typeof oneAtATime !== 'string') return options
  const { arguments: args, result } = options
  return { idempotent: isOn(idempotent), oneAtATime: isOn(oneAtATime), arguments: args, result }
}

const METHOD_OPTIONS = { idempotent: true, oneAtATime: true, arguments: true, result: true }
const INFERRED_OPTIONS = { ...METHOD_OPTIONS, stream: true }
const NO_OPTIONS: MethodOptions = {}

/**
 * Validates what this side is about to send, and removes the fields that the validator strips.
 * @throws as validate() does.
 */
export function strip(
  schema: StandardSchema | undefined,
  value: unknown,
  code: 'arguments' | 'result',
): Stripped | PromiseLike<Stripped> {
  // A primitive has no fields, and its receiver validates it.
  if (schema === undefined || !isObject(value))
    return { sent: value, output: value, isChanged: false }
  const isFilter = code === 'result'
  return withoutStripped(value, (tried) => validate(schema, tried, code), { schema, isFilter })
}

/**
 * Validates a value.
 * @returns the value that the validator returns, or a promise of it if the validator is
 *   asynchronous.
 * @throws CallError with this code.
 */
export function validate(
  schema: StandardSchema | undefined,
  value: unknown,
  code: 'arguments' | 'result',
): unknown {
  if (schema === undefined) return value
  const accept = (result: SchemaResult<unknown>): unknown => {
    if (!result.issues) return result.value
    throw withIssues(new CallError(code, formatIssues(result.issues, code)), result.issues)
  }
  const result = schema['~standard'].validate(value)
  return isPromise(result) ? Promise.resolve(result).then(accept) : accept(result)
}
