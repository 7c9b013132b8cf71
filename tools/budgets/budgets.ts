// The command `npm run budgets`. README.md is its manual.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { measureBest } from './attempts.ts'
import { behaviour } from './behaviour/behaviour.ts'
import { checkCommits } from './commits.ts'
import { compareWithBudgets, isFailure } from './comparing.ts'
import { cost } from './cost/cost.ts'
import { instructions } from './cost/instructions.ts'
import { type Choice, type Part, Refusal } from './part.ts'
import { formatReport } from './report.ts'
import { adoptBetter, updateSheet, type Worse } from './saving.ts'
import { formatSheet, pathOf, type Sheet, type SheetName } from './sheet.ts'

const HELP = `npm run budgets -- [PART...] [OPTION...]

Parts, by default all except instructions:
  cost              function calls, allocated bytes, reads and writes of eight operations
  instructions      their instructions, under valgrind; it takes minutes
  behaviour         simulated situations
  commits           whether each commit that loosens a budget says why

Options:
  --save            lower the budgets to better figures, add new ones, and remove those that are gone
  --worse accept    with --save: also raise budgets. The commit needs a line "Budget: REASON"
  --worse known     with --save: keep the budgets, and list worse figures as known misses. That needs the line too
  --build FOLDER    measure another built checkout
  --only SITUATION  play only this situation of behaviour; can be repeated
  --draw NUMBER     play another set of seeds, to see how much of a figure is chance

Exit code: 0 if all is well, 1 if a check has failed, 2 if the tool cannot measure, 3 if the budgets hold for other surroundings.`

const ROOT = fileURLToPath(new URL('.', import.meta.resolve('lyre/package.json')))
const OTHER_SURROUNDINGS = 3
const PARTS: Readonly<Record<SheetName, Part>> = { cost, instructions, behaviour }

interface Options extends Choice {
  readonly isSaving: boolean
  readonly worse: Worse
  readonly build: string | undefined
}

/** @returns whether the part has passed. */
async function runPart(name: SheetName, options: Options): Promise<boolean> {
  const { isSaving, worse, build, only } = options
  const part = PARTS[name]
  const path = join(ROOT, pathOf(name))
  let sheet: Sheet = JSON.parse(readFileSync(path, 'utf8'))

  const here = part.surroundings?.()
  if (here !== undefined && here !== sheet.holdsFor) {
    if (worse !== 'accept') {
      throw new Refusal(
        `These figures hold for ${sheet.holdsFor}, but this is ${here}. ${part.advise?.(sheet.holdsFor ?? '')}\n` +
          `To move the budgets here, run: npm run budgets -- ${name} --save --worse accept`,
        OTHER_SURROUNDINGS,
      )
    }
    sheet = { ...sheet, holdsFor: here }
  }

  const figures = await measureBest(sheet, part.attemptCount, () =>
    part.measure(build ?? ROOT, options),
  )
  const verdictsOf = (one: Sheet) => compareWithBudgets(one, figures, only.length === 0)
  if (isSaving) {
    sheet = build
      ? adoptBetter(sheet, figures)
      : updateSheet(sheet, figures, verdictsOf(sheet), worse)
    writeFileSync(path, formatSheet(sheet))
  }

  // The known misses are those of this checkout, so another build cannot mend them.
  const verdicts = verdictsOf(sheet)
  for (const [key, verdict] of verdicts)
    if (build && verdict === 'mended') verdicts.set(key, 'kept')

  console.log(formatReport(sheet, figures, verdicts))
  if (isSaving) console.log(`Saved ${pathOf(name)}.`)
  if ([...verdicts.values()].includes('worse')) {
    console.log(
      'Mend what got worse. If it is worth its price, add --save --worse accept, and give the commit a line "Budget: REASON".',
    )
  }

  return ![...verdicts.values()].some(isFailure)
}

function runCommitCheck(): boolean {
  const { complaints, gap } = checkCommits(ROOT)
  for (const complaint of complaints) console.log(`FAILED: ${complaint}`)
  const advice =
    'Add a line "Budget: REASON" to each of these commits. If one is published, add "Budget: HASH REASON" to a later commit.'
  console.log(
    complaints.length > 0 ? advice : (gap ?? 'No commit loosens a budget without a reason.'),
  )
  return complaints.length === 0
}

function parseArguments() {
  const options = {
    save: { type: 'boolean' },
    worse: { type: 'string' },
    build: { type: 'string' },
    only: { type: 'string', multiple: true },
    draw: { type: 'string' },
    help: { type: 'boolean' },
  } as const
  try {
    return parseArgs({ options, allowPositionals: true })
  } catch (error) {
    throw new Refusal(`${(error as Error).message}\n\n${HELP}`)
  }
}

function checkArguments({ values, positionals }: ReturnType<typeof parseArguments>) {
  const { save: isSaving = false, worse, only = [] } = values
  const draw = Number(values.draw ?? 0)
  const isChoosing = only.length > 0 || draw !== 0
  const usual = isChoosing ? ['behaviour'] : ['cost', 'behaviour', 'commits']
  const names = positionals.length > 0 ? positionals : usual

  const unknown = names.find((name) => name !== 'commits' && !Object.hasOwn(PARTS, name))
  if (unknown !== undefined) throw new Refusal(`There is no part ${unknown}.\n\n${HELP}`)
  if (isChoosing && names.join() !== 'behaviour') {
    throw new Refusal('--only and --draw work only with the part behaviour.')
  }
  if (!Number.isInteger(draw) || draw < 0 || (draw > 0 && isSaving)) {
    throw new Refusal('--draw needs a whole number, and does not work with --save.')
  }
  if (worse !== undefined && worse !== 'accept' && worse !== 'known') {
    throw new Refusal(`--worse has to be accept or known, not ${worse}.`)
  }
  if (worse !== undefined && (!isSaving || values.build !== undefined)) {
    throw new Refusal('--worse needs --save, and does not work with --build.')
  }

  // npm runs scripts in the root of the checkout, and INIT_CWD is where the command was typed.
  const { INIT_CWD = '.' } = process.env
  const build = values.build && resolve(INIT_CWD, values.build)
  if (build !== undefined && !existsSync(join(build, 'dist/src/index.js'))) {
    throw new Refusal(`--build ${build} is not a built checkout. Run "npm install" there.`)
  }

  const options: Options = { isSaving, worse: worse ?? 'refuse', build, only, draw }
  return { names, options }
}

function refuse(error: unknown): void {
  if (!(error instanceof Refusal)) throw error
  console.error(error.message)
  process.exitCode ||= error.exitCode
}

async function main(): Promise<void> {
  const given = parseArguments()
  if (given.values.help) return console.log(HELP)
  const { names, options } = checkArguments(given)
  for (const name of names) {
    console.log(`== ${name}`)
    try {
      const hasPassed =
        name === 'commits' ? runCommitCheck() : await runPart(name as SheetName, options)
      if (!hasPassed) process.exitCode = 1
    } catch (error) {
      refuse(error)
    }
  }
}

await main().catch(refuse)
