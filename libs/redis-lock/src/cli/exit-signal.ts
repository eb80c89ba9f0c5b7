/** Resolves when the user or the system ends the program. A second signal ends it at once. */
export async function waitForExitSignal(): Promise<void> {
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => resolve());
  });
}
