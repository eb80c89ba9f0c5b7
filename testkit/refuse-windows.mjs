/** @throws on Windows, which lacks the signals and the shell that control private servers and nodes. */
export function refuseWindows() {
  if (process.platform !== 'win32') return;
  throw new Error(
    "The demo, the tests and their servers don't run on Windows itself. Use WSL: run `wsl --install`, then install " +
      'Node and clone the repository there. To build the library, run `npm pack`, which needs no WSL.',
  );
}
