// Reads the network key of this computer.

import { looksLikeKey, NetworkKey, readNetworkKey } from '../../index.ts'

export function readKey({ key }: { readonly key?: string | undefined }): NetworkKey | undefined {
  if (key === undefined) return undefined
  return looksLikeKey(key) ? NetworkKey.parse(key) : readNetworkKey(key)
}
