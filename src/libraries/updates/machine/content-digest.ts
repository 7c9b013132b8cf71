// Compares versions by their content. Their ids also depend on the dates of their files.

import { utf8 } from '../../../../protocol/base/bytes.ts'
import { bytesToId, decodeManifest } from '../../../../protocol/files/files.ts'
import type { FileStore } from '../../files/file-store.ts'

/** The hash of a manifest without its dates, which a build or a copy changes. */
export function contentDigest(store: FileStore, manifest: Uint8Array): string {
  const { files, folders, links, hashes } = decodeManifest(manifest)
  const text = JSON.stringify([files, folders, links, hashes.join()], (key, value) =>
    key === 'modifiedAt' ? undefined : value,
  )
  return bytesToId(store.hash(utf8(text)))
}
