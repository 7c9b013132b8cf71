/** The built declarations agree with the built code. */

import { readFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import ts from 'typescript'

type Entry = { readonly types: string; readonly default: string }

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'))
const entries = Object.values<{ import?: Entry }>(exports).flatMap((entry) => entry.import ?? [])

t.test('each entry declares exactly the values that it exports', async (t) => {
  const options = { noLib: true, types: [], module: ts.ModuleKind.NodeNext }
  const program = ts.createProgram(
    entries.map(({ types }) => types),
    options,
  )
  const checker = program.getTypeChecker()

  t.ok(entries.length > 0)
  for (const entry of entries) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(entry.types))
    const declared = checker
      .getTypeOfSymbol(module)
      .getProperties()
      .map(({ name }) => name)
    const exported = Object.keys(await import(pathToFileURL(entry.default).href))
    t.same(declared.sort(), exported.sort(), entry.default)
  }
})
