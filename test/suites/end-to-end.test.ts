import { runTogether } from '../support/together.ts'

await runTogether('end-to-end')
