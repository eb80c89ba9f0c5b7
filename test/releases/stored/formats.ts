export interface Format {
  readonly commit: string;
  /** Whether the example app's database is new, so that the app's data is captured too. */
  readonly hasNewDatabase?: boolean;
}

/** The commits that introduced a data format, oldest first, as in test/README.md. */
export const FORMATS: readonly Format[] = [
  { commit: '8073787178b15f018ffbeb8b8b145ad6751d4e3b', hasNewDatabase: true },
  { commit: '8f68022541bad5fcf530867e358c36555c648894', hasNewDatabase: true },
  { commit: 'abe6745556081f464897b1be02e715bd8ba415f3', hasNewDatabase: true },
  { commit: '78974f52140792c1fea07b6f8a85d187a4c0848f' },
  { commit: 'c7e9f4f937de58137dd9a6a8cad42139f99c4fa3' },
  { commit: '01d251076a5eb5422b5ee1c10739954b0d1b47fc' },
  { commit: '767d4c2ca46a789264453b36e8568217d7c6f284' },
  { commit: 'c8c93ecfadd06ee95382e5f8e891f3ffe2f5798e' },
  { commit: 'b752980e1379e9254e054f91d4a62e8b8737566e' },
  { commit: 'ac4c6253fecbd4212e0b888cc38a796f667ca282' },
  { commit: '22b605662acc56f39bd5c8204aac02559d5a93b7' },
  { commit: 'd9a499c6958fabdb5ae92903ff3e2280ddb9f062' },
];

/** Whether `commit` stores what the commit `first` introduced. Both may be short hashes. */
export function stores(commit: string, first: string): boolean {
  const indexOf = (name: string): number => FORMATS.findIndex((format) => format.commit.startsWith(name));
  return indexOf(commit) >= indexOf(first);
}
