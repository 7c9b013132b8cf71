// Refuses assertions that look exact, but cannot fail.

import { readFileSync } from 'node:fs'
import ts from 'typescript'
import { projectFiles } from '../comments/project-files.ts'
import { findEmptyPatterns } from './empty-patterns.ts'

const ADVICE = {
  array: '[] accepts any array. Write { length: 0 }, or Array if any will do.',
  object: '{} accepts any object. Use t.strictSame(), or Object if any will do.',
}

for (const path of projectFiles().filter((path) => /^(test|tools)\b/.test(path))) {
  const file = ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest)
  for (const node of findEmptyPatterns(file)) {
    const { line, character } = file.getLineAndCharacterOfPosition(node.getStart(file))
    const advice = ts.isArrayLiteralExpression(node) ? ADVICE.array : ADVICE.object
    console.error(`${path}:${line + 1}:${character + 1}: in a pattern, ${advice}`)
    process.exitCode = 1
  }
}
