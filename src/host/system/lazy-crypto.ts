// Loads node:crypto on first use, because it takes about as long to load as the whole socket
// library, and most sockets never need it.

import type * as NodeCrypto from 'node:crypto'

let loaded: typeof NodeCrypto | undefined

export function nodeCrypto(): typeof NodeCrypto {
  loaded ??= process.getBuiltinModule?.('node:crypto') ?? require('node:crypto')
  return loaded as typeof NodeCrypto
}
