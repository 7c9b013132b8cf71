// Reads pages and scripts in the encodings that editors and shells of Windows write. Browsers take
// modules and JSON only as UTF-8.

import { isUtf8 } from 'node:buffer'

/** Browsers look this far for a declaration. */
const HEAD_BYTES = 1_024
const DECLARATION = /(?:<meta[^>]+charset\s*=\s*|^@charset )["']?([\w:-]+)/i

/** The text of a file as UTF-8. */
export function toUtf8(bytes: Buffer): Buffer {
  const encoding = encodingOf(bytes)
  if (encoding === 'utf-8') return bytes
  // Without `stream`, some versions of Node.js take Windows-1252 for Latin-1, which has no €.
  return Buffer.from(new TextDecoder(encoding).decode(bytes, { stream: true }))
}

function encodingOf(bytes: Buffer): string {
  const head = bytes.toString('latin1', 0, HEAD_BYTES)
  // Without a byte order mark, the first character is ASCII, so one of its bytes is 0.
  if (head.startsWith('\xff\xfe') || head[1] === '\0') return 'utf-16le'
  if (head.startsWith('\xfe\xff') || head[0] === '\0') return 'utf-16be'
  if (isUtf8(bytes)) return 'utf-8'
  return declaredIn(head) ?? (isDamagedUtf8(bytes) ? 'utf-8' : 'windows-1252')
}

/**
 * The encoding that a file declares. A declaration of UTF is ignored, because templates contain it
 * however the editor saves the file.
 */
function declaredIn(head: string): string | undefined {
  try {
    const { encoding } = new TextDecoder(DECLARATION.exec(head)?.[1])
    return encoding.startsWith('utf-') ? undefined : encoding
  } catch {
    return undefined
  }
}

/**
 * Whether at least half of the non-ASCII characters are valid UTF-8, which rarely happens by chance
 * in other encodings.
 */
function isDamagedUtf8(bytes: Buffer): boolean {
  const special = String(bytes).replace(/\p{ASCII}+/gu, '')
  return special.replaceAll('\ufffd', '').length * 2 >= special.length
}
