// Where the pieces of an offer are in its files.
// Spec: files.md.

import { MANIFEST_BYTES_MAX, type Manifest, PIECE_BYTES, piecesOf } from './files.ts'

const HASH_BYTES = 32

/** The sizes and hashes of pieces, numbered from 0. */
export interface PieceList {
  readonly count: number
  /** The most bytes that a piece has. */
  bytesOf(piece: number): number
  hashOf(piece: number): Uint8Array
}

/** A piece as a part of its file. */
export interface PiecePlace {
  /** The index of the file in the manifest. */
  readonly file: number
  readonly offset: number
  readonly bytes: number
}

/** The pieces of a manifest. */
export class PieceTable implements PieceList {
  readonly count: number
  readonly #manifest: Pick<Manifest, 'files' | 'hashes'>
  /** The first piece of each file, and the number of all pieces at the end. */
  readonly #firsts: Uint32Array

  constructor(manifest: Pick<Manifest, 'files' | 'hashes'>) {
    this.#manifest = manifest
    this.#firsts = new Uint32Array(manifest.files.length + 1)
    let count = 0
    for (const [index, { bytes }] of manifest.files.entries()) {
      this.#firsts[index] = count
      count += piecesOf(bytes)
    }
    this.#firsts[manifest.files.length] = count
    this.count = count
  }

  /** The first piece of a file, and the one after its last. */
  rangeOf(file: number): readonly [first: number, end: number] {
    return [this.#firsts[file] as number, this.#firsts[file + 1] as number]
  }

  placeOf(piece: number): PiecePlace {
    let file = 0
    let end = this.#firsts.length - 1
    while (end - file > 1) {
      const middle = (file + end) >> 1
      if ((this.#firsts[middle] as number) <= piece) file = middle
      else end = middle
    }
    const offset = (piece - (this.#firsts[file] as number)) * PIECE_BYTES
    const bytes = (this.#manifest.files[file]?.bytes ?? 0) - offset
    return { file, offset, bytes: Math.min(PIECE_BYTES, bytes) }
  }

  bytesOf(piece: number): number {
    return this.placeOf(piece).bytes
  }

  hashOf(piece: number): Uint8Array {
    return this.#manifest.hashes.subarray(piece * HASH_BYTES, (piece + 1) * HASH_BYTES)
  }
}

/** The manifest itself, as the only piece of a list. */
export function manifestPiece(hash: Uint8Array): PieceList {
  return { count: 1, bytesOf: () => MANIFEST_BYTES_MAX, hashOf: () => hash }
}
