/** The cases of `npm run bench -- doors`. */

import { COMMANDS } from './commands.ts'
import type { Door } from './door.ts'
import { LOGGING } from './logging.ts'
import { STREAMS } from './streams.ts'
import { TYPED } from './typed.ts'

export const DOORS: readonly Door[] = [...TYPED, ...LOGGING, ...COMMANDS, ...STREAMS]
