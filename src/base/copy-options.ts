// Copies options that may be a class instance. A plain spread would drop the instance's getters,
// methods and inherited properties.

/**
 * Copies options into a plain object that can be spread and destructured. Getters are read now, and
 * functions are bound to `options`. Unknown keys are copied only if they are own properties, so the
 * copy has the same misspelt options as the original.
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
