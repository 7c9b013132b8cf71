// The entry point of worker threads. The `lyre` command has a separate one, so that the command
// works as a single bundled file.

import { playTasks } from './worker-tasks.ts'

void playTasks()
