import { runTogether } from '../support/together.ts'

await runTogether('cli', { except: ['cli/verbs'] })
