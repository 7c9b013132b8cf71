// Loads node:crypto when it is first needed. That takes about as long as loading all sockets, and most of them never need it.

import type * as NodeCrypto from 'node:crypto'

let loaded: typeof NodeCrypto | undefined

export function nodeCrypto(): typeof NodeCrypto {
  loaded ??= process.getBuiltinModule?.('node:crypto') ?? require('node:crypto')
  return loaded as typeof NodeCrypto
}
