// The entry point of worker threads. The `lyre` command has its own, so that it also works as one bundled file.

import { playTasks } from './worker-tasks.ts'

void playTasks()
