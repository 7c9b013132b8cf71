// The type that readers get for a value, an entry of a map or an entry of a feed.

/**
 * A type after its way through JSON: a `Date`, and anything else with `toJSON()`, becomes what that
 * method returns. A type without such fields stays as it is.
 */
export type AsJson<Value> = Value extends Converted<Value> ? Value : Converted<Value>

/** A type in which each `Date` may also be a string, as after an edit of a stored value. */
export type PartlyJson<Value> = Value | Converted<Value, unknown>

/**
 * Lists have cases of their own, because a mapped list of a recursive type would never end.
 * @typeParam Kept the types with `toJSON()` that may also stay as they are.
 */
export type Converted<Value, Kept = never> = Value extends string | number | boolean | Uint8Array
  ? Value
  : Value extends { toJSON(): infer Json }
    ? Json | Extract<Value, Kept>
    : Value extends readonly (infer Item)[]
      ? Item[] extends Value
        ? Value extends unknown[]
          ? Converted<Item, Kept>[]
          : readonly Converted<Item, Kept>[]
        : { [Index in keyof Value]: Converted<Value[Index], Kept> }
      : Value extends (...args: never[]) => unknown
        ? Value
        : Value extends object
          ? { [Key in keyof Value]: Converted<Value[Key], Kept> }
          : Value
