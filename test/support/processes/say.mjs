/** Prints an event for `ChildProcess` to read. @param {string} event @param {object} [details] */
export const say = (event, details) => process.stdout.write(`${JSON.stringify({ event, ...details })}\n`);
