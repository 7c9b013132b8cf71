import { runTogether } from '../support/together.ts'

await runTogether('src/libraries')
