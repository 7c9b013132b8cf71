// How the types of validators and those of methods follow from each other. Only the compiler uses
// this.

import type { SchemaInput, SchemaOutput, SchemaResult, StandardSchema } from '../kit.ts'

/** Options of one method of a service. */
export interface MethodOptions {
  /**
   * Running it on two peers does no harm. If a peer does not answer, the call then goes to another
   * one. Default: false.
   */
  readonly idempotent?: boolean | undefined
  /**
   * A peer runs only one call of it at a time, and the others wait, also for the handler of a
   * cancelled call. Default: false.
   */
  readonly oneAtATime?: boolean | undefined
  /** Validates the array of arguments, on both sides. */
  readonly arguments?: StandardSchema | undefined
  /** Validates the result, or each value of a stream, where it arrives. */
  readonly result?: StandardSchema | undefined
}

/**
 * Loosens a type by erasing the details in which validators often differ: literals, brands,
 * `readonly` and optional properties. The depth is limited, so that recursive types terminate.
 */
export type Roughly<Type, Levels extends 0[] = []> = unknown extends Type
  ? unknown
  : Levels['length'] extends 5
    ? unknown
    : Type extends string
      ? string
      : Type extends number
        ? number
        : Type extends boolean
          ? boolean
          : Type extends readonly unknown[]
            ? { readonly [At in keyof Type]: Roughly<Type[At], [...Levels, 0]> }
            : Type extends
                  | { getTime(): number }
                  | ArrayBufferView
                  | ReadonlySet<unknown>
                  | ((...args: never) => unknown)
              ? Type
              : {
                  readonly [Key in keyof Type]?:
                    | Roughly<Type[Key], [...Levels, 0]>
                    | null
                    | undefined
                }

/**
 * Matches a validator whose output is wider than `Type`. It compares through `then()` of the
 * validator's promise, the only place where the output is a parameter. The `symbol` makes the
 * compiler compare that parameter bivariantly, unlike that of a plain callback.
 */
export interface WiderValidator<Type> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) =>
      | SchemaResult<unknown>
      | {
          then(
            accept: ((result: { readonly value: Type }) => unknown) | symbol | null | undefined,
          ): unknown
        }
  }
}

/**
 * A validator that does not contradict a type: it takes or returns roughly that type, accepts more,
 * or has no types.
 */
export type ValidatorOf<Type> =
  | WiderValidator<Type>
  | StandardSchema<Roughly<Type>, unknown>
  | StandardSchema<unknown, Roughly<Type>>

/** The arguments of a method. */
export type ArgumentsOf<Method> = Method extends (...args: infer Args) => unknown ? Args : unknown

/** The result of a method, or each value of its stream. */
export type ResultOf<Method> = Method extends (...args: never) => infer Result
  ? undefined extends Awaited<Result>
    ? // biome-ignore lint/suspicious/noConfusingVoidType: such a method may return anything.
      void extends Awaited<Result>
      ? unknown
      : Awaited<Result>
    : Awaited<Result> extends AsyncIterable<infer Value>
      ? Value
      : Awaited<Result>
  : unknown

/** The options of a method of an interface. Its validators must not contradict it. */
export interface OptionsOfMethod<Method> extends Omit<MethodOptions, 'arguments' | 'result'> {
  /** Validates the array of arguments, on both sides. */
  readonly arguments?: ValidatorOf<ArgumentsOf<NonNullable<Method>>> | undefined
  /** Validates the result, or each value of a stream, where it arrives. */
  readonly result?: ValidatorOf<ResultOf<NonNullable<Method>>> | undefined
}

/** A method of inferService(). */
export interface MethodSchemas extends MethodOptions {
  /**
   * Validates the array of arguments, such as `z.tuple([z.string()])`. Default: the method has
   * none.
   */
  readonly arguments?: StandardSchema<readonly unknown[]> | undefined
  /** Validates the result, or each value of a stream. Default: the method returns nothing. */
  readonly result?: StandardSchema | undefined
  /** The method returns a stream, for `for await`. Default: false. */
  readonly stream?: boolean | undefined
}

/**
 * The methods of inferService(). Gives a readable compile error for an unknown option, and for a
 * `stream` that is typed as `boolean`.
 */
export type ServiceSchemas<Schemas> = {
  readonly [Name in keyof Schemas]: MethodSchemas & {
    readonly [Option in Exclude<keyof Schemas[Name], keyof MethodSchemas> &
      string]: `there is no option ${Option}`
  } & {
    readonly [Option in keyof Schemas[Name] & 'stream' as Schemas[Name][Option] extends boolean
      ? boolean extends Schemas[Name][Option]
        ? 'in a variable, write stream: true as const'
        : never
      : never]: true
  }
}

/** A method with these arguments and this result, which is a stream if its options say so. */
export type InferredMethod<Options, Args, Result> = (
  ...args: Options extends { readonly arguments: object } ? Extract<Args, readonly unknown[]> : []
) => Options extends { readonly stream: true }
  ? AsyncIterable<Result>
  : Options extends { readonly result: object }
    ? Result
    : void

/**
 * The methods of inferService() for callers, which pass what `arguments` takes, and get what
 * `result` returns.
 */
export type CalledMethods<Schemas extends ServiceSchemas<Schemas>> = {
  [Name in keyof Schemas]: InferredMethod<
    Schemas[Name],
    SchemaInput<Schemas[Name]['arguments']>,
    SchemaOutput<Schemas[Name]['result']>
  >
}

/**
 * The methods of inferService() for handlers, which get what `arguments` returns, and return what
 * `result` takes.
 */
export type ServedMethods<Schemas extends ServiceSchemas<Schemas>> = {
  [Name in keyof Schemas]: InferredMethod<
    Schemas[Name],
    SchemaOutput<Schemas[Name]['arguments']>,
    SchemaInput<Schemas[Name]['result']>
  >
}
