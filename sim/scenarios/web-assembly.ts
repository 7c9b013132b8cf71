// WebAssembly compiles in other threads, for a time that differs from run to run. Execution
// contexts use the synchronous constructors instead.

import type { Replace } from './other-time-apis.ts'

type Constructor = new (...args: unknown[]) => object

/** @param replace replaces a method by one that is virtual in an execution context. */
export function replaceCompilers(replace: Replace): void {
  const api: { Module: Constructor; Instance: Constructor } | undefined = Reflect.get(
    globalThis,
    'WebAssembly',
  )
  if (api === undefined) return
  const compile = async (...args: unknown[]) => new api.Module(...args)
  const instantiate = async (source: unknown, imports?: unknown, ...rest: unknown[]) => {
    if (source instanceof api.Module) return new api.Instance(source, imports)
    const module = await compile(source, ...rest)
    return { module, instance: new api.Instance(module, imports) }
  }
  for (const [key, act] of Object.entries({ compile, instantiate })) {
    replace(api, key, (_, [source, ...rest]) => act(source, ...rest))
    replace(api, `${key}Streaming`, async (_, [response, ...rest]) =>
      act(await ((await response) as Response).arrayBuffer(), ...rest),
    )
  }
}
