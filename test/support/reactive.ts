/** Wraps an object when Vue's reactive() would: if it has no tag of its own. */
export function reactive<Value>(value: Value): Value {
  if (Object.prototype.toString.call(value) !== '[object Object]') return value
  return new Proxy(value as object, {
    get: (target, key, receiver) => reactive(Reflect.get(target, key, receiver)),
  }) as Value
}
