/** Whether a key of Redis is the record or the settings of a task, which outlast its locks. */
export function isTaskRecord(name: string): boolean {
  return /:\{scheduler(-settings)?:.*\}:answer$/.test(name);
}
