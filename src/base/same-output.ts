// Compares what a validator has made of two inputs.

import { JSON_DEPTH_MAX } from '../../protocol/base/json-size.ts'
import { hasMembers, isLiteral, isObject, tagOf } from '../../protocol/base/plain-data.ts'

type Fields = Readonly<Record<string, unknown>>

/** All that a program can read from a value. */
interface Content {
  /** A primitive itself, or the type of an object with its keys or its size. */
  readonly shape: unknown
  readonly parts: ArrayLike<unknown>
}

/**
 * Whether two outputs are deeply equal. An instance that may have hidden state equals only itself.
 * @param again a second output for the input of `first`. The places where these two differ are
 *   ignored, such as a random default.
 */
export function isSameOutput(first: unknown, again: unknown, other: unknown, depth = 0): boolean {
  if (Object.is(first, other)) return true
  const isShallow = depth <= JSON_DEPTH_MAX
  const keys = isShallow ? commonKeysOf(first, other) : undefined
  if (keys !== undefined && (again === first || again === other || commonKeysOf(first, again))) {
    for (const key of keys) {
      const part = (first as Fields)[key]
      if (!isSameOutput(part, (again as Fields)[key], (other as Fields)[key], depth + 1))
        return false
    }
    return true
  }

  const [ofFirst, ofAgain, ofOther] = [first, again, other].map(contentOf)
  if (!ofFirst || !ofAgain || !ofOther || !isShallow) return false
  // If the whole output varies, it proves nothing.
  if (!Object.is(ofFirst.shape, ofAgain.shape)) return depth > 0
  if (!Object.is(ofFirst.shape, ofOther.shape)) return false

  for (let at = 0; at < ofFirst.parts.length; at++) {
    const isSame = isSameOutput(ofFirst.parts[at], ofAgain.parts[at], ofOther.parts[at], depth + 1)
    if (!isSame) return false
  }
  return true
}

/** The keys of two ordinary objects that have the same ones in the same order, as most do. */
function commonKeysOf(one: unknown, other: unknown): readonly string[] | undefined {
  if (!isLiteral(one) || !isLiteral(other)) return undefined
  const keys = Object.getOwnPropertyNames(one)
  const others = Object.getOwnPropertyNames(other)
  if (keys.length !== others.length || keys.some((key, at) => key !== others[at])) return undefined
  const hasSymbols =
    Object.getOwnPropertySymbols(one).length + Object.getOwnPropertySymbols(other).length > 0
  return hasSymbols ? undefined : keys
}

/** Undefined if the value may have hidden state. */
function contentOf(value: unknown): Content | undefined {
  if (typeof value === 'function') return undefined
  if (!isObject(value)) return { shape: typeof value === 'string' ? `'${value}` : value, parts: [] }

  const tag = tagOf(value)
  const items = itemsOf(value, tag)
  if (items !== undefined) return { shape: `${tag} ${items.length}`, parts: items }
  if (tag !== 'Object' || hasMembers(value)) return undefined

  const keys = Reflect.ownKeys(value).sort((one, other) => (String(one) < String(other) ? -1 : 1))
  const shape = `${value.constructor?.name} ${JSON.stringify(keys.map(String))}`
  return { shape, parts: keys.map((key) => Reflect.get(value, key)) }
}

/** The content of a built-in type. Undefined for other objects, including subclasses. */
function itemsOf(value: object, tag: string): ArrayLike<unknown> | undefined {
  if (ArrayBuffer.isView(value))
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  if (value.constructor?.name !== tag) return undefined

  switch (tag) {
    case 'Array':
      return value as readonly unknown[]
    case 'Map':
    case 'Set':
      return [...(value as Iterable<unknown>)]
    case 'Date':
      return [value.valueOf()]
    case 'RegExp':
    case 'URL':
      return [String(value)]
    case 'ArrayBuffer':
      return new Uint8Array(value as ArrayBuffer)
    default:
      return undefined
  }
}
