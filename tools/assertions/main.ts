// Refuses assertions that look exact, but cannot fail, or that hide a difference.

import { readFileSync } from 'node:fs'
import ts from 'typescript'
import { projectFiles } from '../comments/project-files.ts'
import { findEmptyPatterns } from './empty-patterns.ts'
import { findLooseComparisons, isOfCore, STRICT_FORMS } from './loose-comparisons.ts'

const ADVICE = {
  array: '[] accepts any array. Write { length: 0 }, or Array if any will do.',
  object: '{} accepts any object. Use t.strictSame(), or Object if any will do.',
}

function refuse(file: ts.SourceFile, node: ts.Node, advice: string): void {
  const { line, character } = file.getLineAndCharacterOfPosition(node.getStart(file))
  console.error(`${file.fileName}:${line + 1}:${character + 1}: ${advice}`)
  process.exitCode = 1
}

for (const path of projectFiles().filter((path) => /^(test|tools)\b/.test(path))) {
  const file = ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest)
  for (const node of findEmptyPatterns(file)) {
    const advice = ts.isArrayLiteralExpression(node) ? ADVICE.array : ADVICE.object
    refuse(file, node, `in a pattern, ${advice}`)
  }
  for (const name of isOfCore(path) ? findLooseComparisons(file) : []) {
    const advice = `t.${name.text}() takes 0 for false. Use t.${STRICT_FORMS.get(name.text)}().`
    refuse(file, name, advice)
  }
}
