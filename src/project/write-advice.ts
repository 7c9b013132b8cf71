// Says where a program may write, after a machine or the simulator has refused a write.

export const WRITE_ADVICE =
  'On its machine, a program can write only to its state folder (HOME), to /tmp, and to the paths of "data" or "writable" in a project file, otherwise --data. If it saves a file by renaming another, list their folder there'
