// Tells the encoding of a file that a person has written.

/** PowerShell writes UTF-16. */
export function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff || second === 0) return 'utf-16le'
  return first === 0xfe || first === 0 ? 'utf-16be' : 'utf-8'
}
