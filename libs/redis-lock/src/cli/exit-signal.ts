/** Resolves on SIGINT, SIGTERM or SIGHUP. Repeating the signal ends the process at once. */
export async function waitForExitSignal(): Promise<void> {
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => resolve());
  });
}
