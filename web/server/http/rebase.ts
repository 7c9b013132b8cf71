// Adapts the relative URLs of a page to the route at which it is served.

/** Lets a page find its files from a nested route. The security policy forbids `<base>`. */
export function rebase(html: Uint8Array, depth = 0): Uint8Array | string {
  if (depth === 0) return html
  return String(html).replace(/\s(src|href)=["'](?![/#?"']|[\w+.-]+:)/g, `$&${'../'.repeat(depth)}`)
}
