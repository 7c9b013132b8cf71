// Programs pass instances of classes as options. A spread of one drops its getters, its methods and all that it inherits.

/**
 * A plain object with the same options, which can be spread and taken apart. Each getter is read now, and functions keep `options` as
 * their `this`. Unknown keys stay only if they are own ones, so the copy has the same mistakes as the original.
 * @param names an object with a key for each option.
 */
export function copyOptions<Options extends object>(options: Options, names: object): Options {
  const copy = { ...options } as Record<string, unknown>
  for (const name of Object.keys(names)) {
    const value: unknown = Object.hasOwn(copy, name) ? copy[name] : Object(options)[name]
    if (value !== undefined) copy[name] = typeof value === 'function' ? value.bind(options) : value
  }
  return copy as Options
}
