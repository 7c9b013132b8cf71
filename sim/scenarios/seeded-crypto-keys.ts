// Makes key generation repeatable, because OpenSSL has its own random generator. Keys that are
// plain random bytes are derived from the seed. Other uses of that generator are recorded, so that
// the report can list them if two runs differ.

import crypto, { type KeyObject } from 'node:crypto'
import type { Random } from '../world/random.ts'
import type { ExecutionContext } from './execution-context.ts'

/** See replace() in virtual-globals.ts. */
type Replace = <Args extends unknown[]>(
  owner: object,
  key: string,
  virtual: (
    executionContext: ExecutionContext,
    args: Args,
    real: (args?: unknown[]) => unknown,
  ) => unknown,
) => void

interface Encodings {
  readonly publicKeyEncoding?: object
  readonly privateKeyEncoding?: { readonly cipher?: string }
}

/** The private key length for each key type. The key is the last bytes of its PKCS #8 encoding. */
const KEY_BYTES: ReadonlyMap<unknown, number> = new Map([
  ['ed25519', 32],
  ['x25519', 32],
  ['ed448', 57],
  ['x448', 56],
])
const PKCS8 = { type: 'pkcs8', format: 'der' } as const
const { generateKeyPairSync } = crypto

/**
 * Keys use a separate random stream, so generating one does not change the program's other random
 * numbers.
 */
const randoms = new WeakMap<ExecutionContext, Random>()

/**
 * Call this after the thread-pool functions are replaced, because their wrappers call the originals
 * outside of the execution context.
 */
export function replaceKeys(replace: Replace): void {
  replacePairs(replace)
  replace(crypto, 'generateKeySync', (executionContext, _, real) =>
    redraw(executionContext, real() as KeyObject),
  )
  replace(crypto, 'generateKey', (executionContext, args, real) =>
    real(withResults(args, ([key]) => [redraw(executionContext, key as KeyObject)])),
  )
  noticeOthers(replace)
}

function replacePairs(replace: Replace): void {
  const isDrawn = (
    executionContext: ExecutionContext,
    call: string,
    [type, options]: unknown[],
  ): boolean => {
    // An encrypted private key cannot be made repeatable, because its encryption uses a random
    // salt.
    const isPlain = (options as Encodings | undefined)?.privateKeyEncoding?.cipher === undefined
    if (KEY_BYTES.has(type) && isPlain) return true
    executionContext.handlers.drawReal(executionContext, `${call}('${String(type)}')`)
    return false
  }
  replace(crypto, 'generateKeyPairSync', (executionContext, args, real) => {
    // Always call the real function, so that Node.js validates the arguments.
    const pair = real()
    return isDrawn(executionContext, 'generateKeyPairSync', args)
      ? drawPair(executionContext, args)
      : pair
  })
  replace(crypto, 'generateKeyPair', (executionContext, args, real) => {
    if (!isDrawn(executionContext, 'generateKeyPair', args)) return real()
    return real(withResults(args, () => Object.values(drawPair(executionContext, args))))
  })
}

function drawPair(executionContext: ExecutionContext, [type, options]: unknown[]) {
  const der = generateKeyPairSync(type as 'ed25519').privateKey.export(PKCS8)
  const bytes = drawBytes(executionContext, KEY_BYTES.get(type) as number)
  der.set(bytes, der.length - bytes.length)
  const key = crypto.createPrivateKey({ key: der, ...PKCS8 })
  const { publicKeyEncoding, privateKeyEncoding }: Encodings = Object(options)
  const encode = (one: KeyObject, how: object | undefined): unknown =>
    how ? one.export(how as never) : one
  return {
    publicKey: encode(crypto.createPublicKey(key), publicKeyEncoding),
    privateKey: encode(key, privateKeyEncoding),
  }
}

function redraw(executionContext: ExecutionContext, key: KeyObject): KeyObject {
  return crypto.createSecretKey(drawBytes(executionContext, key.symmetricKeySize ?? 0))
}

function drawBytes(executionContext: ExecutionContext, count: number): Uint8Array {
  const random = randoms.get(executionContext) ?? executionContext.random.fork('keys')
  randoms.set(executionContext, random)
  return random.bytes(count)
}

/** Wraps the callback among the arguments, so that its results first pass through `change`. */
function withResults(args: unknown[], change: (results: unknown[]) => unknown[]): unknown[] {
  const callback = args.at(-1)
  if (typeof callback !== 'function') return args
  const changed = (error: unknown, ...results: unknown[]) =>
    error ? callback(error) : callback(error, ...change(results))
  return [...args.slice(0, -1), changed]
}

function noticeOthers(replace: Replace): void {
  const notice = (owner: object, name: string, isRandom = (_: unknown[]): boolean => true) => {
    const key = name.split('.').at(-1) as string
    if (!(key in owner)) return
    replace(owner, key, (executionContext, args, real) => {
      const result = real()
      if (isRandom(args)) executionContext.handlers.drawReal(executionContext, `${name}()`)
      return result
    })
  }

  for (const name of ['generatePrime', 'generatePrimeSync', 'publicEncrypt', 'encapsulate']) {
    notice(crypto, name)
  }
  for (const name of ['ECDH', 'DiffieHellman', 'DiffieHellmanGroup'] as const) {
    notice(crypto[name].prototype, `${name}.generateKeys`)
  }
  notice(crypto, 'sign', ([, , key]) => signsRandomly(key))
  notice(crypto.Sign.prototype, 'Sign.sign', ([key]) => signsRandomly(key))

  const subtle = Object.getPrototypeOf(crypto.subtle) as object
  const isOneOf = (names: RegExp, algorithm: unknown) =>
    names.test(String(Object(algorithm).name ?? algorithm))
  notice(subtle, 'subtle.generateKey')
  notice(subtle, 'subtle.sign', ([how]) => isOneOf(/^(ECDSA|RSA-PSS|ML-DSA)/i, how))
  notice(subtle, 'subtle.encrypt', ([how]) => isOneOf(/^RSA/i, how))
  notice(subtle, 'subtle.wrapKey', ([, , , how]) => isOneOf(/^RSA/i, how))
}

function signsRandomly(given: unknown): boolean {
  const { key = given, padding } = Object(given)
  if (padding === crypto.constants.RSA_PKCS1_PSS_PADDING) return true
  // Only a Web Crypto CryptoKey has `algorithm`.
  if (key.algorithm !== undefined) return !/^(Ed|RSASSA)/.test(key.algorithm.name)
  const parsed = key instanceof crypto.KeyObject ? key : crypto.createPrivateKey(given as string)
  return !['ed25519', 'ed448', 'rsa'].includes(parsed.asymmetricKeyType as string)
}
