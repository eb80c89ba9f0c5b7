/** What an event adds to the history's digest if it has no number of its own, such as a token. */
export const EVENT = {
  shutdown: 0,
  refusal: 1,
  request: 2,
  endOfTerm: 3,
  downgrade: 4,
  fault: 5,
  replay: 7,
  keep: 8,
  sharedResult: 9,
};
