// Writes docs/api-report/: the declarations of all that each entry exports, so that a change of the
// API shows in a diff. With --check it writes nothing, and fails if a report is out of date.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { CompilerState, Extractor, ExtractorConfig } from '@microsoft/api-extractor'
import ts from 'typescript'

const isCheck = process.argv.includes('--check')
const { paths } = ts.readConfigFile('tsconfig.json', ts.sys.readFile).config.compilerOptions
const { exports } = JSON.parse(readFileSync('package.json', 'utf8'))
const entries = Object.entries(exports).flatMap(([path, { types }]) =>
  types === undefined ? [] : [[path.slice(2).replace('/', '-') || 'lyre', declarationsOf(path)]],
)
const temporary = mkdtempSync(join(tmpdir(), 'lyre-api-'))

/** As tsc has written them, because the bundled ones number the names that several files have. */
function declarationsOf(path) {
  const [source] = paths[`lyre${path.slice(1)}`] ?? [`${path}/index.ts`]
  return resolve('dist-types', source.replace(/ts$/, 'd.ts'))
}

function configOf([name, declarations]) {
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2023',
    types: ['node'],
    skipLibCheck: true,
  }
  const silent = { default: { logLevel: 'none' } }

  return ExtractorConfig.prepare({
    configObject: {
      projectFolder: resolve('.'),
      mainEntryPointFilePath: declarations,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions, files: entries.map(([, path]) => path) } },
      apiReport: {
        enabled: true,
        reportFileName: name,
        reportFolder: resolve('docs/api-report'),
        reportTempFolder: temporary,
      },
      messages: { extractorMessageReporting: silent, tsdocMessageReporting: silent },
    },
    packageJsonFullPath: resolve('package.json'),
  })
}

const configs = entries.map(configOf)
const additionalEntryPoints = entries.map(([, path]) => path)
const compilerState = CompilerState.create(configs[0], { additionalEntryPoints })
const options = { compilerState, localBuild: !isCheck, printApiReportDiff: isCheck }
const results = configs.map((config) => Extractor.invoke(config, options))
rmSync(temporary, { recursive: true })
if (results.some(({ succeeded }) => !succeeded)) {
  console.error('The API differs from docs/api-report/. If you mean that, run: npm run api')
  process.exitCode = 1
}
