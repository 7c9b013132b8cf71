/** The cases of `npm run bench -- doors`. */

import { COMMANDS } from './commands.ts'
import type { Door } from './door.ts'
import { LOGGING } from './logging.ts'
import { MAPS } from './maps.ts'
import { SAVED_LOGS } from './saved-logs.ts'
import { STREAMS } from './streams.ts'
import { TABS } from './tabs.ts'
import { TYPED } from './typed.ts'

export const DOORS: readonly Door[] = [
  TYPED,
  LOGGING,
  MAPS,
  COMMANDS,
  SAVED_LOGS,
  STREAMS,
  TABS,
].flat()
