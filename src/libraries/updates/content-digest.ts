// Compares versions by their content. Their ids also depend on the dates of their files.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { bytesToId, decodeManifest } from '../../../protocol/files/files.ts'
import { PieceTable } from '../../../protocol/files/piece-table.ts'
import { encodeTerms, FACTS_FILE, type VersionFacts } from '../../../protocol/updates/facts.ts'
import { innerName } from '../../../protocol/updates/project-files.ts'
import type { FileStore } from '../files/file-store.ts'

/**
 * The hash of a manifest without its dates, which a build or a copy changes.
 * @param ignored a file in the top folder that does not count.
 */
export function contentDigest(store: FileStore, encoded: Uint8Array, ignored?: string): string {
  const manifest = decodeManifest(encoded)
  const pieces = new PieceTable(manifest)
  const files = manifest.files.flatMap((file, index) => {
    const [first, end] = pieces.rangeOf(index)
    const hashes = Array.from({ length: end - first }, (_, offset) =>
      pieces.hashOf(first + offset).join(),
    )
    return innerName(file.name) === ignored ? [] : { ...file, hashes }
  })

  const text = JSON.stringify([files, manifest.folders, manifest.links], (key, value) =>
    key === 'modifiedAt' ? undefined : value,
  )
  return bytesToId(store.hash(utf8(text)))
}

/** Equal for versions whose programs run in the same way (facts.md). */
export function fingerprintOf(store: FileStore, encoded: Uint8Array, facts: VersionFacts): string {
  const text = contentDigest(store, encoded, FACTS_FILE) + encodeTerms(facts)
  return bytesToId(store.hash(utf8(text)))
}
