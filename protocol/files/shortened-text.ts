// Shortens the texts that machines report about files and updates.

/**
 * Cuts out the middle, so that a path keeps its file name, and the output of a command its error.
 * @param lengthMax an even number.
 */
export function shorten(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text
  const half = lengthMax / 2
  const start = text.slice(0, half).replace(/[\ud800-\udbff]$/, '')
  return `${start}…${text.slice(1 - half).replace(/^[\udc00-\udfff]/, '')}`
}
