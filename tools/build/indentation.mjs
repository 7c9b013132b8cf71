// Indents the built code with tabs. That takes 3 % off the package, and off the source that V8
// keeps in memory, and stack traces still lead to readable lines.

/** The plugin of Rollup. It comes after all that look at the layout of the code. */
export function tabs() {
  return {
    name: 'tabs',
    renderChunk(code) {
      const texts = [...templateTextsIn(this.parse(code))]
      const isText = (at) => texts.some(({ start, end }) => start <= at && at <= end)
      return code.replaceAll(/^(?: {2})+/gm, (spaces, at) =>
        isText(at) ? spaces : '\t'.repeat(spaces.length / 2),
      )
    },
  }
}

/** The parts of template literals that have several lines. */
function* templateTextsIn(node) {
  if (node.type === 'TemplateElement' && node.value.raw.includes('\n')) yield node
  for (const child of Object.values(node)) {
    if (typeof child === 'object' && child !== null) yield* templateTextsIn(child)
  }
}
