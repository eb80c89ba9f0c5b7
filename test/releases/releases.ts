/** The released commits, oldest first. Every spec in this folder runs against each of them. */
export const RELEASES: readonly string[] = [
  '8073787178b15f018ffbeb8b8b145ad6751d4e3b',
  '8f68022541bad5fcf530867e358c36555c648894',
  'abe6745556081f464897b1be02e715bd8ba415f3',
  '78974f52140792c1fea07b6f8a85d187a4c0848f',
  'c7e9f4f937de58137dd9a6a8cad42139f99c4fa3',
  '01d251076a5eb5422b5ee1c10739954b0d1b47fc',
  '767d4c2ca46a789264453b36e8568217d7c6f284',
  '11c6efafa904a4e2bc71be4f399049fd0d8f9c61',
  '7975712523050a376fc18fd3189b5cd28af60b6f',
];
